// What the two halves of the HTTP server share: server.c has the connections, server_session.c their requests.
#ifndef CWEBSOCKETS_SERVER_H
#define CWEBSOCKETS_SERVER_H

#include "cwebsockets.h"
#include "library.h"

#include <stdatomic.h>

enum {
    // Bytes written to a client at once: 348 packets of 188 bytes. What the kernel does not take of them is kept.
    PIECE_BYTE_COUNT = 348 * 188,
    // "00xxxx\r\n" in front of a chunk and "\r\n" behind it (RFC 9112 section 7.1).
    CHUNK_HEAD = 8,
    CHUNK_TAIL = 2,
    // How often an answer that is not ready is asked for.
    POLL_MICROSECONDS = 50 * 1000,
};

/// Who has a connection: from its accept until the library has let it go.
struct visitor {
    struct sockaddr_storage address;
    struct lws *wsi;
    /// It is in the call that makes its connection; who ends that then leaves the rest to that call.
    int is_making;
    int is_gone;
};

/// One connection, while a request is being answered.
struct session {
    /// The list of sessions that have a `source`.
    struct session *next;
    struct session **link;
    struct lws *wsi;
    /// The request, while its body comes.
    struct incoming *incoming;
    uint8_t *body;
    size_t body_byte_count;
    size_t sent;
    void *source;
    /// When it last could be written to, and last had bytes, in microseconds.
    int64_t writable_time;
    int64_t written_time;
    /// `source` is an answer that is not ready.
    int is_pending;
    int is_head;
    int is_chunked;
    int is_multiplexed;
    /// It has all there is, until the next wake.
    int is_waiting;
    int must_close;
};

struct cws_server {
    const struct cws_functions *lws;
    struct cws_handler handler;
    struct lws_context *context;
    struct lws_vhost *vhost;
    struct lws *listener;
    struct session *streaming;
    struct lws_protocols protocols[2];
    int listening;
    int spare;
    int port;
    /// A timerfd that resumes the sessions. The library's own timers spin through their last millisecond.
    int timer;
    struct lws *timer_wsi;
    int wake_microseconds;
    _Atomic int64_t resume_time;
    atomic_int is_woken;
    atomic_int is_stopped;
    uint8_t piece[LWS_PRE + CHUNK_HEAD + PIECE_BYTE_COUNT + CHUNK_TAIL];
};

// These return 0, or -1 to close the connection.

/// A request's headers have come.
int cws_session_begin(struct cws_server *server, struct session *session, struct lws *wsi);
/// A part of its body has come.
int cws_session_take(struct cws_server *server, struct session *session, const void *bytes, size_t count);
/// The connection can be written to.
int cws_session_write(struct cws_server *server, struct session *session);

/// Frees what the session holds.
void cws_session_end(struct cws_server *server, struct session *session);

/// The timer has expired: resumes the sessions that wait.
void cws_sessions_resume(struct cws_server *server);

#endif
