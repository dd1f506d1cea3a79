// An HTTP server by libwebsockets, which is loaded when the first server is opened.
//
// A program that links libwebsockets starts with OpenSSL too; most roles of the program never serve a page. So nothing is
// linked, and nothing of libwebsockets is seen here: this header is all that there is to it.
#ifndef CWEBSOCKETS_H
#define CWEBSOCKETS_H

#include <stddef.h>
#include <stdint.h>
#include <sys/socket.h>

/// The most bytes of a request's body.
enum { CWS_BODY_LIMIT = 64 * 1024 };

/// A request; valid during the call that hands it over.
struct cws_request {
    /// Such as "GET".
    const char *_Nonnull method;
    /// The path without its query, percent escapes resolved.
    const char *_Nonnull path;
    /// The values of these headers; "" where one is missing.
    const char *_Nonnull host;
    const char *_Nonnull authorization;
    const uint8_t *_Nullable body;
    size_t body_byte_count;
    /// Not 0: the body was not read, since it is over the limit or has no stated length.
    int is_body_refused;
    /// Who asks.
    const struct sockaddr *_Nonnull address;
};

/// How a request is answered.
struct cws_answer {
    /// The status, such as 200; 0 when the answer is not ready.
    int status;
    /// Names and values, each ending in a zero byte; set by `cws_add_header`.
    char headers[1024];
    size_t header_byte_count;
    /// A body that ends, set by `cws_set_body`.
    uint8_t *_Nullable body;
    size_t body_byte_count;
    /// The handler's object for a streamed body (`cws_handler.read`), or for an answer that is not ready
    /// (`cws_handler.poll`).
    void *_Nullable source;
};

/// Adds a header to `answer`; `name` is in lower case and ends with a colon. One that does not fit makes the status 500.
void cws_add_header(struct cws_answer *_Nonnull answer, const char *_Nonnull name, const char *_Nonnull value);

/// Gives `answer` a copy of `body`, which the server frees.
void cws_set_body(struct cws_answer *_Nonnull answer, const uint8_t *_Nullable body, size_t byte_count);

/// What `cws_handler.read` gives when there is nothing now, or nothing any more.
enum { CWS_LATER = 0, CWS_END = -1 };

/// Who answers. All calls are made on the thread that runs the server.
struct cws_handler {
    void *_Nonnull owner;
    /// Whether a connection from `address` may stay; 0 turns it away.
    int (*_Nonnull arrived)(void *_Nonnull owner, const struct sockaddr *_Nonnull address);
    /// One that was allowed to is gone.
    void (*_Nonnull left)(void *_Nonnull owner, const struct sockaddr *_Nonnull address);
    /// Fills in how `request` is answered.
    void (*_Nonnull answer)(
        void *_Nonnull owner, const struct cws_request *_Nonnull request, struct cws_answer *_Nonnull answer);
    /// Fills in the answer that `source` stands for, or leaves its status 0. Called every few dozen milliseconds.
    void (*_Nonnull poll)(void *_Nonnull source, struct cws_answer *_Nonnull answer);
    /// Puts up to `capacity` bytes of the body `source` in `buffer`; their number, CWS_LATER or CWS_END.
    ptrdiff_t (*_Nonnull read)(void *_Nonnull source, uint8_t *_Nonnull buffer, size_t capacity);
    /// The server is done with `source`; called once for each.
    void (*_Nonnull release)(void *_Nonnull source);
};

struct cws_server;

/// Opens a server on the numeric `address` (IPv4 or IPv6) and `port` (0: any), with room for `connection_limit` connections:
/// the handler turns further ones away. NULL when it cannot be: `code` is then an errno, or 0 where `message` tells what
/// libwebsockets lacks. Streamed bodies are resumed at most every `wake_microseconds`, which makes writes fewer and larger.
struct cws_server *_Nullable cws_open(
    const char *_Nonnull address, int port, int connection_limit, int wake_microseconds, struct cws_handler handler,
    int *_Nonnull code, char *_Nonnull message, size_t capacity);

/// The port that the server listens on.
int cws_port(const struct cws_server *_Nonnull server);

/// Serves until `cws_stop`; on one thread, of the caller.
void cws_run(struct cws_server *_Nonnull server);

/// Bodies that had nothing may have something now. From any thread, between `cws_open` and `cws_close`.
void cws_wake(struct cws_server *_Nonnull server);

/// Ends `cws_run`. From any thread, between `cws_open` and `cws_close`.
void cws_stop(struct cws_server *_Nonnull server);

/// Closes all connections and frees the server, when `cws_run` is over or was never called.
void cws_close(struct cws_server *_Nonnull server);

#endif
