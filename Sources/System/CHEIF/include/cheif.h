// Decodes HEIC and AVIF pictures by libheif, which is loaded for the first one.
#pragma once

#include <stddef.h>
#include <stdint.h>

/// A decoded picture with four bytes for each pixel: red, green, blue and alpha.
struct cheif_picture {
    const uint8_t *pixels;
    int width;
    int height;
    /// The bytes from one row to the next.
    int stride;
    /// libheif's image, which owns the pixels.
    void *image;
};

/// Decodes the main picture of the file in `bytes`, turned and cropped as the file says. Returns 0, or -1 with the reason
/// in `message`.
int cheif_decode(const uint8_t *bytes, size_t count, int64_t pixel_limit, struct cheif_picture *picture, char *message,
                 size_t capacity);

/// Frees the pixels of a picture that was decoded.
void cheif_release(struct cheif_picture *picture);
