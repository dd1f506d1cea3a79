// Writes responses: their heads, whole bodies and streams.
#define _GNU_SOURCE
#include "server.h"

#include <stdio.h>
#include <string.h>
#include <time.h>

static bool append_text(struct chttp_buffer *buffer, const char *text) {
    return chttp_buffer_append(buffer, text, strlen(text));
}

void chttp_add_header(struct chttp_answer *answer, const char *name, const char *value) {
    struct chttp_buffer *lines = answer->headers;
    bool is_added = strpbrk(value, "\r\n") == NULL && append_text(lines, name) && append_text(lines, ": ") &&
        append_text(lines, value) && append_text(lines, "\r\n");
    if (!is_added) answer->has_bad_header = true;
}

/// RFC 9110 section 6.4.1.
static bool allows_body(int status) { return status >= 200 && status != 204 && status != 304; }

/// Adds the headers that say where the response ends, and what becomes of the connection.
static void add_framing(struct exchange *exchange, struct chttp_answer *answer) {
    if (answer->kind == CHTTP_ANSWER_WEBSOCKET) {
        exchange->is_persistent = false;
        chttp_add_header(answer, "upgrade", "websocket");
        chttp_add_header(answer, "connection", "Upgrade");
        chttp_add_header(answer, "sec-websocket-accept", exchange->websocket_accept);
        return;
    }
    if (answer->kind == CHTTP_ANSWER_STREAM) {
        if (exchange->is_chunked) chttp_add_header(answer, "transfer-encoding", "chunked");
        else exchange->is_persistent = false;
    } else if (allows_body(answer->status)) {
        char count[24];
        snprintf(count, sizeof count, "%zu", answer->body.byte_count);
        chttp_add_header(answer, "content-length", count);
    }
    if (!exchange->is_persistent) chttp_add_header(answer, "connection", "close");
    else if (!exchange->is_chunked) chttp_add_header(answer, "connection", "keep-alive");
}

/// Writes the head, and frees the answer's headers.
static void write_head(struct connection *connection, struct chttp_answer *answer) {
    char date[40], status_line[80];
    struct tm parts;
    strftime(date, sizeof date, "%a, %d %b %Y %T GMT", gmtime_r(&(time_t){time(NULL)}, &parts));
    chttp_add_header(answer, "date", date);
    add_framing(&connection->exchange, answer);
    snprintf(status_line, sizeof status_line, "HTTP/1.1 %d %s\r\n", answer->status,
             chttp_lib.http_status_str((enum http_status)answer->status));
    struct chttp_buffer head = {0};
    bool is_whole = !answer->has_bad_header && append_text(&head, status_line) &&
        append_text(&head, chttp_buffer_text(answer->headers)) && append_text(&head, "\r\n");
    if (is_whole) chttp_transport_write(&connection->transport, chttp_buffer_text(&head), head.count);
    else connection->transport.is_broken = true;
    chttp_buffer_clear(&head);
    chttp_buffer_clear(answer->headers);
}

void chttp_response_refuse(struct connection *connection, int status, const char *sentence) {
    char body[160];
    snprintf(body, sizeof body, "%s\n", sentence);
    struct chttp_buffer headers = {0};
    struct chttp_answer answer = {.status = status, .body.byte_count = strlen(body), .headers = &headers};
    chttp_add_header(&answer, "content-type", "text/plain; charset=utf-8");
    if (status == 426) {
        chttp_add_header(&answer, "upgrade", "websocket");
        chttp_add_header(&answer, "sec-websocket-version", "13");
    }
    connection->exchange.is_persistent = false;
    write_head(connection, &answer);
    if (!connection->exchange.is_head) chttp_transport_write(&connection->transport, body, strlen(body));
    chttp_request_end(connection);
    chttp_connection_enter(connection, PHASE_FINISHING, NULL);
}

/// Refuses the request in place of an answer that cannot be sent. Returns false if it can be.
static bool refuse_unfit(struct connection *connection, const struct chttp_answer *answer) {
    bool lacks_upgrade = answer->kind == CHTTP_ANSWER_WEBSOCKET && connection->exchange.websocket_accept[0] == 0;
    if (lacks_upgrade) chttp_response_refuse(connection, 426, "this path needs a WebSocket");
    else if (answer->has_bad_header) chttp_response_refuse(connection, 500, "a header of the response is invalid");
    return lacks_upgrade || answer->has_bad_header;
}

/// Begins the answer. Returns whether the connection has taken over its object.
static bool begin_answer(struct connection *connection, struct chttp_answer *answer) {
    if (refuse_unfit(connection, answer)) return false;
    if (answer->kind == CHTTP_ANSWER_LATER) {
        chttp_connection_enter(connection, PHASE_PENDING, answer->body.object);
        return true;
    }
    write_head(connection, answer);
    bool has_body = !connection->exchange.is_head && allows_body(answer->status);
    if (answer->kind == CHTTP_ANSWER_WEBSOCKET) {
        chttp_connection_enter(connection, PHASE_WEBSOCKET, answer->body.object);
        chttp_websocket_begin(connection);
        return true;
    }
    if (has_body && answer->kind == CHTTP_ANSWER_STREAM) {
        chttp_connection_enter(connection, PHASE_STREAM, answer->body.object);
        return true;
    }
    chttp_connection_enter(connection, PHASE_FINISHING, NULL);
    if (has_body) chttp_transport_share(&connection->transport, NULL, 0, answer->body);
    return has_body;
}

static void respond(struct connection *connection, struct chttp_answer *answer) {
    if (!begin_answer(connection, answer) && answer->body.object != NULL)
        connection->server->handler.release(answer->body.object);
    chttp_buffer_clear(answer->headers);
}

void chttp_response_begin(struct connection *connection, const struct chttp_request *request) {
    struct chttp_handler *handler = &connection->server->handler;
    struct chttp_buffer headers = {0};
    struct chttp_answer answer = {.status = 500, .headers = &headers};
    handler->answer(handler->owner, request, &answer);
    respond(connection, &answer);
}

enum step chttp_response_poll(struct connection *connection) {
    struct chttp_buffer headers = {0};
    struct chttp_answer answer = {.status = 500, .headers = &headers};
    if (!connection->server->handler.poll(connection->source, &answer)) return STEP_WAIT;
    respond(connection, &answer);
    return STEP_AGAIN;
}

enum step chttp_response_stream(struct connection *connection) {
    struct chttp_server *server = connection->server;
    struct transport *transport = &connection->transport;
    uint8_t *bytes = server->piece + CHUNK_HEAD;
    size_t count = 0;
    ptrdiff_t last;
    do {
        last = server->handler.read(connection->source, bytes + count, PIECE_BYTE_COUNT - count);
        if (last > 0) count += (size_t)last;
    } while (last > 0 && PIECE_BYTE_COUNT - count >= 188);
    if (count > 0 && connection->exchange.is_chunked) {
        char size[CHUNK_HEAD + 1];
        snprintf(size, sizeof size, "%06x\r\n", (unsigned int)count & 0xFFFFFF);
        memcpy(server->piece, size, CHUNK_HEAD);
        memcpy(bytes + count, "\r\n", CHUNK_TAIL);
        chttp_transport_write(transport, server->piece, CHUNK_HEAD + count + CHUNK_TAIL);
    } else {
        chttp_transport_write(transport, bytes, count);
    }
    if (last == CHTTP_END) {
        if (connection->exchange.is_chunked) chttp_transport_write(transport, "0\r\n\r\n", 5);
        chttp_connection_enter(connection, PHASE_FINISHING, NULL);
    }
    return last == CHTTP_LATER ? STEP_WAIT : STEP_AGAIN;
}
