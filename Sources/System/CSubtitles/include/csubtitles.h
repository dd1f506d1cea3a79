// libass, which draws text, and uchardet, which guesses its encoding. Each is loaded when it is first needed.
#pragma once

#include <stddef.h>
#include <stdint.h>

/// A mask in one colour: `ASS_Image` of ass/ass.h, up to the last field that is used.
struct cass_image {
    int width;
    int height;
    int stride;
    /// How much of each pixel the colour covers.
    const uint8_t *_Nullable mask;
    /// Red, green, blue and transparency, from the highest byte down.
    uint32_t color;
    int x;
    int y;
    const struct cass_image *_Nullable next;
};

/// The functions of libass that are used here, without their prefix.
struct cass_functions {
    void *_Nullable (*_Nonnull library_init)(void);
    void (*_Nonnull library_done)(void *_Nonnull library);
    void *_Nullable (*_Nonnull renderer_init)(void *_Nonnull library);
    void (*_Nonnull renderer_done)(void *_Nonnull renderer);
    void (*_Nonnull set_fonts)(void *_Nonnull renderer, const char *_Nullable font, const char *_Nullable family,
                               int provider, const char *_Nullable configuration, int updates);
    void (*_Nonnull set_cache_limits)(void *_Nonnull renderer, int glyph_count, int megabytes);
    void (*_Nonnull set_frame_size)(void *_Nonnull renderer, int width, int height);
    void (*_Nonnull set_storage_size)(void *_Nonnull renderer, int width, int height);
    void (*_Nonnull set_pixel_aspect)(void *_Nonnull renderer, double aspect);
    void (*_Nonnull set_font_scale)(void *_Nonnull renderer, double scale);
    void *_Nullable (*_Nonnull new_track)(void *_Nonnull library);
    void (*_Nonnull free_track)(void *_Nonnull track);
    int (*_Nonnull track_set_feature)(void *_Nonnull track, int feature, int is_on);
    void (*_Nonnull set_check_readorder)(void *_Nonnull track, int checks);
    void (*_Nonnull process_codec_private)(void *_Nonnull track, const void *_Nullable header, int size);
    void (*_Nonnull process_chunk)(void *_Nonnull track, const char *_Nonnull event, int size, long long start,
                                   long long duration);
    const struct cass_image *_Nullable (*_Nonnull render_frame)(void *_Nonnull renderer, void *_Nonnull track,
                                                                long long time, int *_Nullable change);
};

/// `ASS_FONTPROVIDER_AUTODETECT` and `ASS_FEATURE_WRAP_UNICODE`.
enum { CASS_SYSTEM_FONTS = 1, CASS_WRAP_UNICODE = 3 };

/// The table, loading libass at the first call. NULL with the reason in `message` when it is missing.
const struct cass_functions *_Nullable cass_load(char *_Nonnull message, size_t capacity);

/// Keeps the messages of `library` off the terminal.
void cass_catch_messages(void *_Nonnull library);

/// The last character for which libass has found no font on this thread since the last call; -1 for none.
int32_t cass_take_missing_character(void);

/// Writes iconv's name for the probable encoding of `bytes`; "" if that cannot be told. Returns 0, or -1 with the reason in
/// `name` when uchardet is missing.
int cuchardet_guess(const void *_Nullable bytes, size_t count, char *_Nonnull name, size_t capacity);
