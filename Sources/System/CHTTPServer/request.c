// Collects a request from http-parser's callbacks, within limits, and checks it.
#define _GNU_SOURCE
#include "server.h"

#include <ctype.h>
#include <limits.h>
#include <stdlib.h>
#include <string.h>

enum {
    TARGET_BYTE_LIMIT = 8 * 1024,
    HEADER_BYTE_LIMIT = 32 * 1024,
    BODY_BYTE_LIMIT = 64 * 1024,
    // Bytes of a request's head that are neither target nor headers: the method, the version and line ends.
    HEAD_OVERHEAD = 32,
};

/// The headers that are kept. All others are only counted.
enum field {
    HOST, AUTHORIZATION, FORWARDED_FOR, FORWARDED_PROTO, EXPECT, TRANSFER_ENCODING, UPGRADE, WEBSOCKET_KEY,
    WEBSOCKET_VERSION, IF_NONE_MATCH, ACCEPT_ENCODING, FIELD_COUNT
};

static const char *const field_names[FIELD_COUNT] = {
    "host", "authorization", "x-forwarded-for", "x-forwarded-proto", "expect", "transfer-encoding", "upgrade",
    "sec-websocket-key", "sec-websocket-version", "if-none-match", "accept-encoding"};

struct request {
    http_parser parser;
    struct chttp_buffer target;
    struct chttp_buffer fields[FIELD_COUNT];
    struct chttp_buffer body;
    /// The name of the header that is arriving, and then the field of its value: FIELD_COUNT if it is not kept.
    struct chttp_buffer name;
    enum field field;
    size_t head_byte_count;
    bool has_head;
    bool is_complete;
    bool is_body_refused;
    bool awaits_continue;
    /// The status and the sentence of a refusal.
    int status;
    const char *sentence;
};

void chttp_request_end(struct connection *connection) {
    struct request *request = connection->request;
    if (request == NULL) return;
    chttp_buffer_clear(&request->target);
    chttp_buffer_clear(&request->name);
    chttp_buffer_clear(&request->body);
    for (enum field field = 0; field < FIELD_COUNT; field++) chttp_buffer_clear(&request->fields[field]);
    free(request);
    connection->request = NULL;
}

static const char *value_of(const struct request *request, enum field field) {
    return chttp_buffer_text(&request->fields[field]);
}

static bool is_http_1_1(const struct request *request) {
    return request->parser.http_major == 1 && request->parser.http_minor >= 1;
}

// The parser's callbacks return 0 to go on. Any text may come in several parts.

static int refuse(struct request *request, int status, const char *sentence) {
    request->status = status;
    request->sentence = sentence;
    return -1;
}

static int append(struct request *request, struct chttp_buffer *buffer, const char *bytes, size_t count) {
    return chttp_buffer_append(buffer, bytes, count) ? 0 : refuse(request, 503, "the server is out of memory");
}

static int on_target(http_parser *parser, const char *bytes, size_t count) {
    struct request *request = parser->data;
    if (request->target.count + count > TARGET_BYTE_LIMIT) return refuse(request, 414, "the URL is longer than 8 KB");
    return append(request, &request->target, bytes, count);
}

static int on_name(http_parser *parser, const char *bytes, size_t count) {
    struct request *request = parser->data;
    // The parser allows this; RFC 9112 section 5.1 does not.
    if (memchr(bytes, ' ', count) != NULL) return refuse(request, 400, "a header's name contains a space");
    // Trailers do not count as headers.
    return request->has_head ? 0 : append(request, &request->name, bytes, count);
}

static int on_value(http_parser *parser, const char *bytes, size_t count) {
    struct request *request = parser->data;
    if (request->has_head) return 0;
    // The parser does not check a value's first byte.
    if (memchr(bytes, 0, count) != NULL) return refuse(request, 400, "a header contains a zero byte");
    bool is_first_part = request->name.count > 0;
    if (is_first_part) {
        const char *name = chttp_buffer_text(&request->name);
        request->field = 0;
        while (request->field < FIELD_COUNT && strcasecmp(name, field_names[request->field]) != 0) request->field++;
        chttp_buffer_clear(&request->name);
    }
    if (request->field == FIELD_COUNT) return 0;
    struct chttp_buffer *value = &request->fields[request->field];
    if (is_first_part && value->count > 0) {
        if (request->field == HOST) return refuse(request, 400, "the request has two Host headers");
        if (append(request, value, ", ", 2) != 0) return -1;
    }
    return append(request, value, bytes, count);
}

/// Stops the parser, so that a pipelined request stays unread.
static int on_complete(http_parser *parser) {
    struct request *request = parser->data;
    request->is_complete = true;
    chttp_lib.http_parser_pause(parser, 1);
    return 0;
}

/// The handler answers at once, without the body.
static int refuse_body(struct request *request) {
    request->is_body_refused = true;
    return on_complete(&request->parser);
}

static int on_head(http_parser *parser) {
    struct request *request = parser->data;
    request->has_head = true;
    for (enum field field = 0; field < FIELD_COUNT; field++) chttp_buffer_trim(&request->fields[field]);
    if (parser->http_major > 1) return refuse(request, 505, "this server speaks HTTP/1.1 and HTTP/1.0");
    if (parser->method == HTTP_CONNECT) return refuse(request, 501, "this server is not a proxy");
    const char *encoding = value_of(request, TRANSFER_ENCODING);
    if (*encoding != 0 && strcasecmp(encoding, "chunked") != 0)
        return refuse(request, parser->flags & F_CHUNKED ? 501 : 400, "the only supported Transfer-Encoding is chunked");
    // HTTP/1.0 has no expectations (RFC 9110 section 10.1.1).
    request->awaits_continue = is_http_1_1(request) && *value_of(request, EXPECT) != 0;
    if (request->awaits_continue && strcasecmp(value_of(request, EXPECT), "100-continue") != 0)
        return refuse(request, 417, "the only supported expectation is 100-continue");
    bool is_too_long = parser->content_length != ULLONG_MAX && parser->content_length > BODY_BYTE_LIMIT;
    return is_too_long ? refuse_body(request) : 0;
}

static int on_body(http_parser *parser, const char *bytes, size_t count) {
    struct request *request = parser->data;
    if (request->body.count + count > BODY_BYTE_LIMIT) return refuse_body(request);
    return append(request, &request->body, bytes, count);
}

static const http_parser_settings callbacks = {
    .on_url = on_target, .on_header_field = on_name, .on_header_value = on_value, .on_headers_complete = on_head,
    .on_body = on_body, .on_message_complete = on_complete};

/// How many more bytes the head may have.
static size_t head_room(const struct request *request) {
    return HEADER_BYTE_LIMIT + HEAD_OVERHEAD + request->target.count - request->head_byte_count;
}

static void parse(struct request *request, struct chttp_buffer *unread) {
    const char *bytes = chttp_buffer_text(unread);
    size_t count = request->has_head || unread->count < head_room(request) ? unread->count : head_room(request);
    size_t parsed = chttp_lib.http_parser_execute(&request->parser, &callbacks, bytes, count);
    enum http_errno error = HTTP_PARSER_ERRNO(&request->parser);
    if (!request->has_head) request->head_byte_count += parsed;
    if (error == HPE_INVALID_METHOD && (isupper((unsigned char)bytes[parsed]) || bytes[parsed] == ' ')) {
        refuse(request, 501, "the request's method is not known");
    } else if (error == HPE_HEADER_OVERFLOW || (!request->has_head && head_room(request) == 0)) {
        refuse(request, 431, "the request's headers are larger than 32 KB");
    } else if (error != HPE_OK && error != HPE_PAUSED && request->status == 0) {
        refuse(request, 400, chttp_lib.http_errno_description(error));
    }
    chttp_buffer_drop(unread, parsed);
}

/// Returns true for a valid opening handshake (RFC 6455 section 4.2.1). Other upgrades, such as h2c, are ignored.
static bool check_websocket(struct request *request, struct exchange *exchange) {
    if (!request->parser.upgrade || request->parser.method != HTTP_GET || !is_http_1_1(request) ||
        strcasestr(value_of(request, UPGRADE), "websocket") == NULL || request->is_body_refused)
        return false;
    if (strcmp(value_of(request, WEBSOCKET_VERSION), "13") != 0) refuse(request, 426, "the WebSocket version must be 13");
    else if (chttp_websocket_accept(exchange, value_of(request, WEBSOCKET_KEY))) return true;
    else refuse(request, 400, "Sec-WebSocket-Key must be 16 bytes in base64");
    return false;
}

static void answer(struct connection *connection) {
    struct request *request = connection->request;
    struct exchange *exchange = &connection->exchange;
    exchange->is_chunked = is_http_1_1(request);
    // The parser is lenient about the line ends of chunks. A proxy might disagree with it about where such a body
    // ends, so no request may follow one (RFC 9112 section 11.2).
    exchange->is_persistent = chttp_lib.http_should_keep_alive(&request->parser) && !request->is_body_refused &&
        !(request->parser.flags & F_CHUNKED);
    struct chttp_request whole = {
        .method = chttp_lib.http_method_str(request->parser.method),
        .target = chttp_buffer_text(&request->target),
        .host = value_of(request, HOST),
        .authorization = value_of(request, AUTHORIZATION),
        .forwarded_for = value_of(request, FORWARDED_FOR),
        .forwarded_proto = value_of(request, FORWARDED_PROTO),
        .if_none_match = value_of(request, IF_NONE_MATCH),
        .accept_encoding = value_of(request, ACCEPT_ENCODING),
        .body = (const uint8_t *)chttp_buffer_text(&request->body),
        .body_byte_count = request->body.count,
        .is_body_refused = request->is_body_refused,
        .is_secure = connection->transport.tls != NULL,
        .is_websocket = check_websocket(request, exchange),
        .address = &connection->address.any,
    };
    if (request->status != 0) chttp_response_refuse(connection, request->status, request->sentence);
    else chttp_response_begin(connection, &whole);
    chttp_request_end(connection);
}

/// Skips empty lines (RFC 9112 section 2.2), and begins a request if more follows.
static void begin(struct connection *connection) {
    struct transport *transport = &connection->transport;
    chttp_buffer_drop(&transport->unread, strspn(chttp_buffer_text(&transport->unread), "\r\n"));
    connection->exchange = (struct exchange){0};
    if (transport->unread.count == 0) return;
    struct request *request = connection->request = calloc(1, sizeof *request);
    if (request == NULL) {
        transport->is_broken = true;
        return;
    }
    chttp_lib.http_parser_init(&request->parser, HTTP_REQUEST);
    request->parser.data = request;
    // The first request's time counts from the connection's start; a later one's from its own.
    if (connection->has_served) connection->deadline = connection->server->now + REQUEST_TIMEOUT;
    connection->has_served = true;
}

enum step chttp_request_step(struct connection *connection) {
    struct transport *transport = &connection->transport;
    if (connection->request == NULL) begin(connection);
    struct request *request = connection->request;
    if (request == NULL) {
        if (!transport->is_input_closed) return STEP_WAIT;
        chttp_connection_enter(connection, PHASE_FINISHING, NULL);
        return STEP_AGAIN;
    }
    while (transport->unread.count > 0 && request->status == 0 && !request->is_complete) parse(request, &transport->unread);
    connection->exchange.is_head = request->target.count > 0 && request->parser.method == HTTP_HEAD;
    if (connection->needs_tls) refuse(request, 400, "this port speaks HTTPS; begin the URL with https://");
    if (request->status == 0 && !request->is_complete && transport->is_input_closed)
        refuse(request, 400, "the request ended before it was complete");
    if (request->status != 0) {
        chttp_response_refuse(connection, request->status, request->sentence);
    } else if (request->is_complete) {
        answer(connection);
    } else {
        static const char interim[] = "HTTP/1.1 100 Continue\r\n\r\n";
        if (request->awaits_continue) chttp_transport_write(transport, interim, sizeof interim - 1);
        request->awaits_continue = false;
        return STEP_WAIT;
    }
    return STEP_AGAIN;
}
