// A WebSocket (RFC 6455). wslay reads the client's frames and makes the control frames. The server's messages bypass it,
// because it would copy each of them for each client.
#define _GNU_SOURCE
#include "server.h"

#include <netinet/tcp.h>
#include <stdio.h>
#include <string.h>

enum {
    MESSAGE_BYTE_LIMIT = 16 * 1024,
    // The kernel takes no more while so many bytes are unsent. So the session learns early that its client is slow.
    BACKLOG_BYTE_LIMIT = 16 * 1024,
    // Reading pauses while so many pongs wait. wslay gets few bytes at a time, so that this is checked often.
    QUEUED_FRAME_LIMIT = 16,
    FEED_BYTE_COUNT = 256,
    // 16 bytes in base64.
    KEY_LENGTH = 24,
};

bool chttp_websocket_accept(struct exchange *exchange, const char *key) {
    if (strlen(key) != KEY_LENGTH) return false;
    char text[64];
    int count = snprintf(text, sizeof text, "%.24s258EAFA5-E914-47DA-95CA-C5AB0DC85B11", key);
    unsigned char digest[SHA_DIGEST_LENGTH];
    if (chttp_lib.SHA1((const unsigned char *)text, (size_t)count, digest) == NULL) return false;
    chttp_lib.EVP_EncodeBlock((unsigned char *)exchange->websocket_accept, digest, sizeof digest);
    return true;
}

static ssize_t feed(wslay_event_context_ptr context, uint8_t *bytes, size_t capacity, int flags, void *owner) {
    (void)flags;
    struct chttp_buffer *unread = &((struct connection *)owner)->transport.unread;
    if (unread->count == 0 || chttp_lib.wslay_event_get_queued_msg_count(context) >= QUEUED_FRAME_LIMIT) {
        chttp_lib.wslay_event_set_error(context, WSLAY_ERR_WOULDBLOCK);
        return -1;
    }
    size_t count = unread->count < FEED_BYTE_COUNT ? unread->count : FEED_BYTE_COUNT;
    if (count > capacity) count = capacity;
    memcpy(bytes, chttp_buffer_text(unread), count);
    chttp_buffer_drop(unread, count);
    return (ssize_t)count;
}

static ssize_t write_control(wslay_event_context_ptr context, const uint8_t *bytes, size_t count, int flags, void *owner) {
    (void)context, (void)flags;
    chttp_transport_write(&((struct connection *)owner)->transport, bytes, count);
    return (ssize_t)count;
}

static void deliver(wslay_event_context_ptr context, const struct wslay_event_on_msg_recv_arg *message, void *owner) {
    (void)context;
    struct connection *connection = owner;
    if (wslay_is_ctrl_frame(message->opcode)) return;
    connection->server->handler.receive(
        connection->source, message->msg, message->msg_length, message->opcode == WSLAY_TEXT_FRAME);
}

void chttp_websocket_begin(struct connection *connection) {
    static const struct wslay_event_callbacks callbacks = {
        .recv_callback = feed, .send_callback = write_control, .on_msg_recv_callback = deliver};
    wslay_event_context_ptr context;
    if (chttp_lib.wslay_event_context_server_init(&context, &callbacks, connection) != 0) {
        connection->transport.is_broken = true;
        return;
    }
    connection->websocket = context;
    chttp_lib.wslay_event_config_set_max_recv_msg_length(context, MESSAGE_BYTE_LIMIT);
    setsockopt(connection->transport.socket, IPPROTO_TCP, TCP_NOTSENT_LOWAT, &(int){BACKLOG_BYTE_LIMIT}, sizeof(int));
}

void chttp_websocket_read(struct connection *connection) {
    struct transport *transport = &connection->transport;
    if (transport->unread.count > 0 && chttp_lib.wslay_event_recv(connection->websocket) != 0) transport->is_broken = true;
}

/// RFC 6455 section 5.2: one unmasked frame, with the shortest form of its length.
static void send_message(struct transport *transport, struct chttp_message message) {
    uint64_t count = message.payload.byte_count;
    size_t length_byte_count = count < 126 ? 0 : count <= UINT16_MAX ? 2 : 8;
    uint8_t header[sizeof transport->header] = {
        0x80 | (message.is_text ? WSLAY_TEXT_FRAME : WSLAY_BINARY_FRAME),
        count < 126 ? (uint8_t)count : count <= UINT16_MAX ? 126 : 127};
    for (size_t index = 0; index < length_byte_count; index++) {
        header[2 + index] = (uint8_t)(count >> 8 * (length_byte_count - 1 - index));
    }
    chttp_transport_share(transport, header, 2 + length_byte_count, message.payload);
}

enum step chttp_websocket_step(struct connection *connection) {
    struct transport *transport = &connection->transport;
    wslay_event_context_ptr context = connection->websocket;
    if (chttp_lib.wslay_event_want_write(context)) {
        if (chttp_lib.wslay_event_send(context) != 0) transport->is_broken = true;
        return STEP_AGAIN;
    }
    if (chttp_lib.wslay_event_get_close_sent(context) || transport->is_input_closed) {
        chttp_connection_enter(connection, PHASE_FINISHING, NULL);
        return STEP_AGAIN;
    }
    struct chttp_message message = connection->server->handler.next(connection->source);
    if (message.payload.object != NULL) send_message(transport, message);
    else if (message.close_code == 0) return STEP_WAIT;
    else if (chttp_lib.wslay_event_queue_close(context, message.close_code, NULL, 0) != 0) transport->is_broken = true;
    return STEP_AGAIN;
}
