#include "cheif.h"

#include <cloader.h>
#include <stdio.h>
#include <string.h>

// The types and constants of libheif/heif.h, which are part of the library's stable ABI.
struct heif_error {
    int code;
    int subcode;
    const char *message;
};
enum { COLORSPACE_RGB = 1, CHROMA_INTERLEAVED_RGBA = 11, CHANNEL_INTERLEAVED = 10 };

static void *(*context_alloc)(void);
static void (*context_free)(void *context);
static struct heif_error (*read_memory)(void *context, const void *bytes, size_t count, const void *options);
static struct heif_error (*primary_handle)(void *context, void **handle);
static int (*handle_width)(const void *handle);
static int (*handle_height)(const void *handle);
static void (*handle_release)(const void *handle);
static struct heif_error (*decode_image)(const void *handle, void **image, int colorspace, int chroma, const void *options);
static int (*image_width)(const void *image, int channel);
static int (*image_height)(const void *image, int channel);
static const uint8_t *(*image_plane)(const void *image, int channel, int *stride);
static void (*image_release)(const void *image);

static const struct cloader_symbol symbols[] = {
    {"heif_context_alloc", &context_alloc},
    {"heif_context_free", &context_free},
    {"heif_context_read_from_memory_without_copy", &read_memory},
    {"heif_context_get_primary_image_handle", &primary_handle},
    {"heif_image_handle_get_width", &handle_width},
    {"heif_image_handle_get_height", &handle_height},
    {"heif_image_handle_release", &handle_release},
    {"heif_decode_image", &decode_image},
    {"heif_image_get_width", &image_width},
    {"heif_image_get_height", &image_height},
    {"heif_image_get_plane_readonly", &image_plane},
    {"heif_image_release", &image_release},
    {0},
};
static struct cloader_library library = {
    .soname = "libheif.so.1", .symbols = symbols, .subject = "libheif", .package = "libheif1"};

/// Returns 0, or -1 with the text of `error` in `message`.
static int check(struct heif_error error, char *message, size_t capacity) {
    if (error.code == 0) return 0;
    const char *text = error.message != NULL ? error.message : "it is damaged";
    snprintf(message, capacity, "%.*s", (int)strcspn(text, "\n"), text);
    return -1;
}

static int decode(void *handle, int64_t pixel_limit, struct cheif_picture *picture, char *message, size_t capacity) {
    if ((int64_t)handle_width(handle) * handle_height(handle) > pixel_limit) {
        snprintf(message, capacity, "it has over %d megapixels", (int)(pixel_limit / 1000000));
        return -1;
    }
    struct heif_error error = decode_image(handle, &picture->image, COLORSPACE_RGB, CHROMA_INTERLEAVED_RGBA, NULL);
    if (check(error, message, capacity) < 0) return -1;
    picture->width = image_width(picture->image, CHANNEL_INTERLEAVED);
    picture->height = image_height(picture->image, CHANNEL_INTERLEAVED);
    picture->pixels = image_plane(picture->image, CHANNEL_INTERLEAVED, &picture->stride);
    if (picture->pixels != NULL && picture->width > 0 && picture->height > 0) return 0;
    cheif_release(picture);
    snprintf(message, capacity, "it has no pixels");
    return -1;
}

int cheif_decode(const uint8_t *bytes, size_t count, int64_t pixel_limit, struct cheif_picture *picture, char *message,
                 size_t capacity) {
    if (cloader_load(&library, message, capacity) < 0) return -1;
    void *context = context_alloc();
    void *handle = NULL;
    int result = check(read_memory(context, bytes, count, NULL), message, capacity);
    if (result == 0) result = check(primary_handle(context, &handle), message, capacity);
    if (result == 0) result = decode(handle, pixel_limit, picture, message, capacity);
    if (handle != NULL) handle_release(handle);
    context_free(context);
    return result;
}

void cheif_release(struct cheif_picture *picture) {
    image_release(picture->image);
    *picture = (struct cheif_picture){0};
}
