#include "buffer.h"

#include <stdlib.h>
#include <string.h>

bool chttp_buffer_append(struct chttp_buffer *buffer, const void *bytes, size_t count) {
    if (count == 0) return true;
    if (buffer->offset + buffer->count + count >= buffer->capacity) {
        size_t capacity = 2 * buffer->count + count + 1;
        char *storage = malloc(capacity);
        if (storage == NULL) return false;
        memcpy(storage, chttp_buffer_text(buffer), buffer->count);
        free(buffer->storage);
        *buffer = (struct chttp_buffer){.storage = storage, .capacity = capacity, .count = buffer->count};
    }
    char *end = buffer->storage + buffer->offset + buffer->count;
    memcpy(end, bytes, count);
    end[count] = 0;
    buffer->count += count;
    return true;
}

void chttp_buffer_drop(struct chttp_buffer *buffer, size_t count) {
    buffer->offset += count;
    buffer->count -= count;
    if (buffer->count == 0) chttp_buffer_clear(buffer);
}

void chttp_buffer_trim(struct chttp_buffer *buffer) {
    while (buffer->count > 0 && strchr(" \t", chttp_buffer_text(buffer)[buffer->count - 1]) != NULL) {
        buffer->storage[buffer->offset + --buffer->count] = 0;
    }
}

void chttp_buffer_clear(struct chttp_buffer *buffer) {
    free(buffer->storage);
    *buffer = (struct chttp_buffer){0};
}
