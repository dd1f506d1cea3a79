// The bytes of one connection, over TCP or TLS. No call blocks.
#pragma once

#include "buffer.h"
#include "chttpserver.h"
#include "library.h"

struct transport {
    int socket;
    /// NULL without TLS.
    SSL *tls;
    /// Received bytes, decrypted, that nobody has consumed yet.
    struct chttp_buffer unread;
    /// Bytes for the wire that the kernel has not taken.
    struct chttp_buffer unsent;
    /// What follows them: a frame's header and shared bytes, of which together `shared_offset` are written.
    uint8_t header[10];
    size_t header_byte_count;
    struct chttp_shared shared;
    size_t shared_offset;
    /// All bytes that the kernel has taken.
    uint64_t sent_byte_count;
    /// The client has closed its sending side.
    bool is_input_closed;
    /// The connection cannot be used any more.
    bool is_broken;
};

/// Starts TLS as a server. The handshake happens in `chttp_transport_read`.
void chttp_transport_start_tls(struct transport *transport, SSL_CTX *context);

/// Adds up to 16 KB to `unread`.
void chttp_transport_read(struct transport *transport);

/// Sends bytes, and keeps a copy of those that the kernel does not take. There must be no `shared` bytes.
void chttp_transport_write(struct transport *transport, const void *bytes, size_t count);

/// Has `header` and `shared` sent by the next flushes, without a copy. There must be no `shared` bytes yet.
void chttp_transport_share(struct transport *transport, const uint8_t *header, size_t count, struct chttp_shared shared);

/// Sends more of `unsent` and `shared`. Returns true when the kernel has taken all.
bool chttp_transport_flush(struct transport *transport);

/// Ends TLS with a close_notify alert, which may need a flush.
void chttp_transport_end_tls(struct transport *transport);

/// Closes the socket and frees all but `shared`.
void chttp_transport_close(struct transport *transport);
