#include "csubtitles.h"

#include <cloader.h>
#include <stdarg.h>
#include <string.h>

static struct cass_functions functions;
static void (*set_message_cb)(void *library, void (*callback)(int, const char *, va_list, void *), void *data);
static _Thread_local int32_t missing_character = -1;

#define SYMBOL(name) {"ass_" #name, &functions.name}
static const struct cloader_symbol symbols[] = {
    SYMBOL(library_init), SYMBOL(library_done), SYMBOL(renderer_init), SYMBOL(renderer_done), SYMBOL(set_fonts),
    SYMBOL(set_cache_limits), SYMBOL(set_frame_size), SYMBOL(set_storage_size), SYMBOL(set_pixel_aspect),
    SYMBOL(set_font_scale), SYMBOL(new_track), SYMBOL(free_track), SYMBOL(track_set_feature),
    SYMBOL(set_check_readorder), SYMBOL(process_codec_private), SYMBOL(process_chunk), SYMBOL(render_frame),
    {"ass_set_message_cb", &set_message_cb}, {0},
};
static struct cloader_library library = {
    .soname = "libass.so.9", .symbols = symbols, .subject = "libass", .package = "libass9"};

const struct cass_functions *cass_load(char *message, size_t capacity) {
    return cloader_load(&library, message, capacity) == 0 ? &functions : NULL;
}

/// libass reports a missing font in no other way.
static void note_message(int level, const char *format, va_list arguments, void *data) {
    (void)level;
    (void)data;
    if (strstr(format, "failed to find any fallback with glyph 0x%X") != NULL) {
        missing_character = (int32_t)va_arg(arguments, unsigned);
    }
}

void cass_catch_messages(void *instance) { set_message_cb(instance, note_message, NULL); }

int32_t cass_take_missing_character(void) {
    int32_t character = missing_character;
    missing_character = -1;
    return character;
}
