// An HTTP/1.1 and WebSocket server on epoll. http-parser reads requests, wslay reads WebSocket frames, and OpenSSL does
// TLS. They are loaded on first use.
#pragma once

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>
#include <sys/socket.h>

/// A request; valid during the call that hands it over.
struct chttp_request {
    /// Such as "GET".
    const char *_Nonnull method;
    /// The request target as it was sent.
    const char *_Nonnull target;
    /// The values of these headers; "" where one is missing. Repeated headers are joined by commas.
    const char *_Nonnull host;
    const char *_Nonnull authorization;
    const char *_Nonnull forwarded_for;
    const char *_Nonnull forwarded_proto;
    const char *_Nonnull if_none_match;
    const char *_Nonnull accept_encoding;
    const uint8_t *_Nullable body;
    size_t body_byte_count;
    /// The body was not read, because it is over 64 KiB.
    bool is_body_refused;
    bool is_secure;
    bool is_websocket;
    const struct sockaddr *_Nonnull address;
};

/// Bytes that stay valid until the server releases `object`.
struct chttp_shared {
    void *_Nullable object;
    const uint8_t *_Nullable bytes;
    size_t byte_count;
};

enum chttp_answer_kind {
    /// `body` has the whole body.
    CHTTP_ANSWER_BYTES,
    /// `body.object` is for `chttp_handler.read`.
    CHTTP_ANSWER_STREAM,
    /// `body.object` is for `chttp_handler.receive` and `next`. Only for a request that `is_websocket`.
    CHTTP_ANSWER_WEBSOCKET,
    /// The answer is not ready; `body.object` is for `chttp_handler.poll`.
    CHTTP_ANSWER_LATER,
};

/// How a request is answered.
struct chttp_answer {
    enum chttp_answer_kind kind;
    int status;
    struct chttp_shared body;
    /// Header lines, set by `chttp_add_header`.
    struct chttp_buffer *_Nonnull headers;
    bool has_bad_header;
};

/// Adds a header to `answer`. A line break in `value` turns the answer into status 500.
void chttp_add_header(struct chttp_answer *_Nonnull answer, const char *_Nonnull name, const char *_Nonnull value);

/// What a WebSocket sends next: `payload` if that has an object, else a close frame if there is a code, else nothing.
struct chttp_message {
    struct chttp_shared payload;
    bool is_text;
    uint16_t close_code;
};

/// What `chttp_handler.read` returns when there is nothing now, or nothing any more.
enum { CHTTP_LATER = 0, CHTTP_END = -1 };

/// Who answers. All calls are made on the thread that runs the server, or by `chttp_close`.
struct chttp_handler {
    void *_Nonnull owner;
    /// Returns 0 to refuse a connection from `address`, or else a number for `left`.
    int (*_Nonnull arrived)(void *_Nonnull owner, const struct sockaddr *_Nonnull address);
    /// An accepted connection is closed.
    void (*_Nonnull left)(void *_Nonnull owner, const struct sockaddr *_Nonnull address, int admission);
    /// Fills in the answer to `request`.
    void (*_Nonnull answer)(
        void *_Nonnull owner, const struct chttp_request *_Nonnull request, struct chttp_answer *_Nonnull answer);
    /// Fills in an answer that was not ready, or returns false. Called every 50 ms, and after `chttp_wake`.
    bool (*_Nonnull poll)(void *_Nonnull object, struct chttp_answer *_Nonnull answer);
    /// Puts up to `capacity` bytes of a stream in `buffer`; returns their number, CHTTP_LATER or CHTTP_END.
    ptrdiff_t (*_Nonnull read)(void *_Nonnull object, uint8_t *_Nonnull buffer, size_t capacity);
    /// Handles a whole message from a WebSocket's client.
    void (*_Nonnull receive)(void *_Nonnull object, const uint8_t *_Nullable bytes, size_t byte_count, bool is_text);
    struct chttp_message (*_Nonnull next)(void *_Nonnull object);
    /// True when the connection of a stream or a WebSocket is to be closed, whatever is unsent. Called twice a second.
    bool (*_Nonnull is_aborted)(void *_Nonnull object);
    /// The server is done with the object of a `chttp_shared`; called once for each.
    void (*_Nonnull release)(void *_Nonnull object);
};

struct chttp_server;
struct chttp_tls;

/// Reads a certificate chain and its private key from PEM files. Returns NULL with a sentence in `message` on failure.
struct chttp_tls *_Nullable chttp_tls_open(
    const char *_Nonnull certificate_path, const char *_Nonnull key_path, char *_Nonnull message, size_t capacity);

/// Gives the Unix seconds between which the server's certificate is valid.
void chttp_tls_validity(struct chttp_tls *_Nonnull tls, int64_t *_Nonnull start, int64_t *_Nonnull end);

/// True when `host`, a name or an address, is among the alternative names of the server's certificate.
bool chttp_tls_is_for(struct chttp_tls *_Nonnull tls, const char *_Nonnull host);

/// Gives up the caller's reference. Servers and connections have their own.
void chttp_tls_close(struct chttp_tls *_Nonnull tls);

/// Opens a server at `address`. Returns NULL on failure: `code` is then an errno, or 0 if `message` names a missing
/// library. Streams are resumed at most every `wake_microseconds`, which makes writes fewer and larger.
struct chttp_server *_Nullable chttp_open(
    const struct sockaddr *_Nonnull address, socklen_t address_size, int wake_microseconds, struct chttp_handler handler,
    int *_Nonnull code, char *_Nonnull message, size_t capacity);

/// How many connections it has closed at once for lack of descriptors. Any thread.
long chttp_shed_count(const struct chttp_server *_Nonnull server);

/// The port that the server listens on.
int chttp_port(const struct chttp_server *_Nonnull server);

/// Serves on the calling thread until `chttp_stop`.
void chttp_run(struct chttp_server *_Nonnull server);

/// Closes all connections and frees the server, when `chttp_run` is over or was never called.
void chttp_close(struct chttp_server *_Nonnull server);

// Any thread may call the following.

/// New connections use HTTPS with `tls`.
void chttp_set_tls(struct chttp_server *_Nonnull server, struct chttp_tls *_Nonnull tls);

/// Streams that had nothing may have something now.
void chttp_wake(struct chttp_server *_Nonnull server);

/// WebSockets that had nothing may have something now.
void chttp_wake_websockets(struct chttp_server *_Nonnull server);

/// Ends `chttp_run`.
void chttp_stop(struct chttp_server *_Nonnull server);
