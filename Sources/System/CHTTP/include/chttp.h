// The parsers of HTTP/1.1 and of WebSocket frames, which are loaded on first use. HTTP is read by llhttp where the system
// has it, and otherwise by its predecessor http-parser.
#pragma once

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>
#include <wslay/wslay.h>

/// Loads the libraries, which all other calls need. Returns 0, or -1 with the reason in `message`.
int chttp_load(char *_Nonnull message, size_t capacity);

/// What a parser reports. A text may come in several parts.
enum __attribute__((enum_extensibility(closed))) chttp_part {
    chttp_part_target,
    chttp_part_name,
    chttp_part_value,
    chttp_part_head,
    chttp_part_body,
    chttp_part_end,
};

/// Returns false to stop the parser for good.
typedef bool (*chttp_visitor)(void *_Nonnull owner, enum chttp_part part, const void *_Nullable bytes, size_t count);

/// What a parser knows at the end of a message's head.
struct chttp_head {
    const char *_Nonnull method;
    int status;
    int major_version;
    int minor_version;
    /// 0 without that header.
    uint64_t content_length;
    bool is_chunked;
    bool is_upgrade;
    bool keeps_alive;
};

struct chttp_progress {
    size_t byte_count;
    /// The library's reason for refusing the next byte.
    const char *_Nullable error;
    bool is_error_in_method;
};

/// Reads one message, and stops behind it.
struct chttp_parser;

/// Returns NULL when there is no memory.
struct chttp_parser *_Nullable chttp_parser_open(bool is_response, chttp_visitor _Nonnull visit, void *_Nonnull owner);
/// Parses at least one byte.
struct chttp_progress chttp_parser_feed(struct chttp_parser *_Nonnull parser, const void *_Nonnull bytes, size_t count);
struct chttp_head chttp_parser_head(const struct chttp_parser *_Nonnull parser);
void chttp_parser_close(struct chttp_parser *_Nullable parser);

/// Writes the 28 characters of Sec-WebSocket-Accept and a zero for `key` (RFC 6455 section 4.2.2).
bool chttp_websocket_accept(const char *_Nonnull key, char *_Nonnull accept);

#define CHTTP_WSLAY_FUNCTIONS(F) \
    F(config_set_no_buffering) \
    F(context_client_init) \
    F(context_free) \
    F(context_server_init) \
    F(get_close_sent) \
    F(get_queued_msg_count) \
    F(queue_close) \
    F(queue_msg) \
    F(recv) \
    F(send) \
    F(set_error) \
    F(shutdown_read) \
    F(want_write)

#define CHTTP_WSLAY_FIELD(name) __typeof__(wslay_event_##name) *_Nonnull name;

/// wslay's functions, without their prefix `wslay_event_`.
struct chttp_wslay {
    CHTTP_WSLAY_FUNCTIONS(CHTTP_WSLAY_FIELD)
};

const struct chttp_wslay *_Nonnull chttp_wslay_functions(void);
