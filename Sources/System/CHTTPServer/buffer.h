// A queue of bytes that holds no memory while it is empty.
#pragma once

#include <stdbool.h>
#include <stddef.h>

struct chttp_buffer {
    char *storage;
    size_t capacity;
    size_t offset;
    size_t count;
};

/// The bytes, followed by a zero.
static inline const char *chttp_buffer_text(const struct chttp_buffer *buffer) {
    return buffer->storage == NULL ? "" : buffer->storage + buffer->offset;
}

/// Returns false when there is no memory.
bool chttp_buffer_append(struct chttp_buffer *buffer, const void *bytes, size_t count);

/// Removes the first `count` bytes.
void chttp_buffer_drop(struct chttp_buffer *buffer, size_t count);

/// Removes spaces and tabs at the end.
void chttp_buffer_trim(struct chttp_buffer *buffer);

void chttp_buffer_clear(struct chttp_buffer *buffer);
