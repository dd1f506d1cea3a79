#define _GNU_SOURCE
#include "server.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/timerfd.h>
#include <time.h>
#include <unistd.h>

enum {
    // Bytes written at once with HTTP/2, whose frames have at most 16384 bytes unless the client allows more.
    FRAME_BYTE_COUNT = 87 * 188,
    // How long a client may take no byte while there are some for it.
    STALL_SECONDS = 30,
    // After so long without bytes for a client, the server checks that it is still there.
    SILENCE_SECONDS = 2,
};

/// A request that has been read up to its body.
struct incoming {
    char path[512];
    char host[256];
    char authorization[1024];
    struct cws_request request;
    size_t expected_byte_count;
    uint8_t body[];
};

static int64_t microseconds(void) {
    struct timespec now;
    clock_gettime(CLOCK_MONOTONIC, &now);
    return (int64_t)now.tv_sec * 1000000 + now.tv_nsec / 1000;
}

void cws_add_header(struct cws_answer *answer, const char *name, const char *value) {
    size_t room = sizeof answer->headers - answer->header_byte_count;
    int count = snprintf(answer->headers + answer->header_byte_count, room, "%s%c%s", name, 0, value);
    if (count < 0 || (size_t)count >= room || strpbrk(value, "\r\n") != NULL) answer->status = 500;
    else answer->header_byte_count += (size_t)count + 1;
}

void cws_set_body(struct cws_answer *answer, const uint8_t *body, size_t byte_count) {
    uint8_t *copy = byte_count > 0 ? malloc(byte_count) : NULL;
    if (copy != NULL) memcpy(copy, body, byte_count);
    answer->body = copy;
    answer->body_byte_count = copy != NULL ? byte_count : 0;
}

void cws_session_end(struct cws_server *server, struct session *session) {
    free(session->body);
    session->body = NULL;
    free(session->incoming);
    session->incoming = NULL;
    void *source = session->source;
    if (source == NULL) return;
    session->source = NULL;
    *session->link = session->next;
    if (session->next != NULL) session->next->link = session->link;
    server->handler.release(source);
}

// Waking

static int has_hung_up(struct cws_server *server, struct session *session) {
    char byte;
    int descriptor = server->lws->lws_get_socket_fd(server->lws->lws_get_network_wsi(session->wsi));
    return recv(descriptor, &byte, 1, MSG_PEEK | MSG_DONTWAIT) == 0;
}

/// Streams have no timer of the library each: setting one walks over all of them.
void cws_sessions_resume(struct cws_server *server) {
    uint64_t expirations;
    if (read(server->timer, &expirations, sizeof expirations) < 0) return;
    int64_t now = microseconds();
    server->resume_time = now;
    atomic_store(&server->is_woken, 0);
    for (struct session *each = server->streaming; each != NULL; each = each->next) {
        int is_gone;
        if (each->is_waiting) {
            is_gone = !each->is_pending && now - each->written_time > SILENCE_SECONDS * 1000000;
            if (is_gone) each->written_time = now;
            is_gone = is_gone && has_hung_up(server, each);
            each->is_waiting = 0;
            each->writable_time = now;
            server->lws->lws_callback_on_writable(each->wsi);
        } else {
            is_gone = now - each->writable_time > STALL_SECONDS * 1000000;
        }
        if (is_gone) server->lws->lws_set_timeout(each->wsi, PENDING_TIMEOUT_HTTP_CONTENT, LWS_TO_KILL_ASYNC);
    }
}

/// Has the sessions resumed `interval` after they last were.
static void schedule(struct cws_server *server, int interval) {
    int64_t time = server->resume_time + interval + 1;
    struct itimerspec when = {.it_value = {.tv_sec = time / 1000000, .tv_nsec = time % 1000000 * 1000}};
    timerfd_settime(server->timer, TFD_TIMER_ABSTIME, &when, NULL);
}

void cws_wake(struct cws_server *server) {
    if (!atomic_exchange(&server->is_woken, 1)) schedule(server, server->wake_microseconds);
}

/// A wake that is on its way resumes pending answers too.
static void poll_again(struct cws_server *server, struct session *session) {
    session->is_waiting = 1;
    if (!atomic_load(&server->is_woken)) schedule(server, POLL_MICROSECONDS);
}

// Answering

static int add_header(struct cws_server *server, struct lws *wsi, const char *name, const char *value,
                      unsigned char **place, unsigned char *end) {
    return server->lws->lws_add_http_header_by_name(
        wsi, (const unsigned char *)name, (const unsigned char *)value, (int)strlen(value), place, end);
}

static int write_head(struct cws_server *server, struct session *session, const struct cws_answer *answer) {
    const struct cws_functions *lws = server->lws;
    struct lws *wsi = session->wsi;
    unsigned char head[LWS_PRE + 2048];
    unsigned char *start = head + LWS_PRE, *place = start, *end = head + sizeof head;
    int failed = lws->lws_add_http_header_status(wsi, (unsigned int)answer->status, &place, end);
    for (const char *name = answer->headers; !failed && name < answer->headers + answer->header_byte_count;) {
        const char *value = name + strlen(name) + 1;
        failed = add_header(server, wsi, name, value, &place, end);
        name = value + strlen(value) + 1;
    }
    if (answer->source == NULL && answer->status != 204) {
        char count[24];
        snprintf(count, sizeof count, "%zu", answer->body_byte_count);
        failed = failed || add_header(server, wsi, "content-length:", count, &place, end);
    } else if (answer->source != NULL && session->is_chunked) {
        failed = failed || add_header(server, wsi, "transfer-encoding:", "chunked", &place, end);
    }
    if (session->must_close) failed = failed || add_header(server, wsi, "connection:", "close", &place, end);
    if (failed) return -1;
    return lws->lws_finalize_write_http_header(wsi, start, &place, end);
}

/// Ends the answer; the connection goes on with the next request, or is closed.
static int complete(struct cws_server *server, struct session *session) {
    cws_session_end(server, session);
    server->lws->lws_set_timeout(session->wsi, NO_PENDING_TIMEOUT, 0);
    if (session->must_close) return -1;
    return server->lws->lws_http_transaction_completed(session->wsi) ? -1 : 0;
}

static int respond(struct cws_server *server, struct session *session, const struct cws_answer *answer) {
    cws_session_end(server, session);
    session->body = answer->body;
    session->body_byte_count = answer->body_byte_count;
    session->source = answer->source;
    session->is_pending = answer->status == 0;
    if (session->source != NULL) {
        session->next = server->streaming;
        session->link = &server->streaming;
        if (session->next != NULL) session->next->link = &session->next;
        server->streaming = session;
        session->writable_time = session->written_time = microseconds();
        server->lws->lws_set_timeout(session->wsi, NO_PENDING_TIMEOUT, 0);
    }
    if (!session->is_pending) {
        // An answer without a length that is not chunked is over when the connection is.
        if (session->source != NULL && !session->is_chunked && !session->is_multiplexed) session->must_close = 1;
        if (write_head(server, session, answer)) return -1;
        if (session->is_head || (session->source == NULL && session->body == NULL)) return complete(server, session);
    }
    if (session->body != NULL) server->lws->lws_set_timeout(session->wsi, PENDING_TIMEOUT_HTTP_CONTENT, STALL_SECONDS);
    server->lws->lws_callback_on_writable(session->wsi);
    return 0;
}

static int ask_handler(struct cws_server *server, struct session *session) {
    struct cws_answer answer = {.status = 500};
    server->handler.answer(server->handler.owner, &session->incoming->request, &answer);
    return respond(server, session, &answer);
}

static const char *method_name(int number) {
    switch (number) {
    case LWSHUMETH_GET: return "GET";
    case LWSHUMETH_HEAD: return "HEAD";
    case LWSHUMETH_OPTIONS: return "OPTIONS";
    case LWSHUMETH_PUT: return "PUT";
    case LWSHUMETH_PATCH: return "PATCH";
    case LWSHUMETH_DELETE: return "DELETE";
    default: return "";
    }
}

int cws_session_begin(struct cws_server *server, struct session *session, struct lws *wsi) {
    const struct cws_functions *lws = server->lws;
    cws_session_end(server, session);
    memset(session, 0, sizeof *session);
    session->wsi = wsi;
    char *uri = NULL;
    int uri_length = 0;
    int number = lws->lws_http_get_uri_and_method(wsi, &uri, &uri_length);
    struct visitor *visitor = lws->lws_get_opaque_user_data(lws->lws_get_network_wsi(wsi));
    if (number < 0 || uri == NULL || visitor == NULL) return -1;

    char version[16] = "", length[32] = "", encoding[32] = "";
    lws->lws_hdr_copy(wsi, version, sizeof version, WSI_TOKEN_HTTP);
    lws->lws_hdr_copy(wsi, length, sizeof length, WSI_TOKEN_HTTP_CONTENT_LENGTH);
    int is_refused = lws->lws_hdr_copy(wsi, encoding, sizeof encoding, WSI_TOKEN_HTTP_TRANSFER_ENCODING) != 0;
    unsigned long long expected = strtoull(length, NULL, 10);
    is_refused = is_refused || expected > CWS_BODY_LIMIT;
    if (is_refused || (number != LWSHUMETH_PUT && number != LWSHUMETH_PATCH)) expected = 0;
    session->is_multiplexed = lws->lws_get_network_wsi(wsi) != wsi;
    session->is_chunked = !session->is_multiplexed && strcmp(version, "HTTP/1.1") == 0;
    session->is_head = number == LWSHUMETH_HEAD;
    // The library takes what follows such a request for its body, whether or not it has one.
    session->must_close = !session->is_multiplexed && number != LWSHUMETH_GET && !session->is_head;

    struct incoming *incoming = session->incoming = calloc(1, sizeof *incoming + expected);
    if (incoming == NULL) return -1;
    snprintf(incoming->path, sizeof incoming->path, "%.*s", uri_length, uri);
    lws->lws_hdr_copy(wsi, incoming->host, sizeof incoming->host, WSI_TOKEN_HOST);
    lws->lws_hdr_copy(wsi, incoming->authorization, sizeof incoming->authorization, WSI_TOKEN_HTTP_AUTHORIZATION);
    incoming->expected_byte_count = expected;
    incoming->request = (struct cws_request){
        .method = method_name(number),
        .path = incoming->path,
        .host = incoming->host,
        .authorization = incoming->authorization,
        .body = incoming->body,
        .is_body_refused = is_refused,
        .address = (const struct sockaddr *)&visitor->address,
    };
    return expected > 0 ? 0 : ask_handler(server, session);
}

int cws_session_take(struct cws_server *server, struct session *session, const void *bytes, size_t count) {
    struct incoming *incoming = session->incoming;
    if (incoming == NULL || count == 0) return 0;
    size_t room = incoming->expected_byte_count - incoming->request.body_byte_count;
    if (count > room) count = room;
    memcpy(incoming->body + incoming->request.body_byte_count, bytes, count);
    incoming->request.body_byte_count += count;
    return count < room ? 0 : ask_handler(server, session);
}

// Bodies

static size_t piece_limit(const struct session *session) {
    return session->is_multiplexed ? FRAME_BYTE_COUNT : PIECE_BYTE_COUNT;
}

static int write_body(struct cws_server *server, struct session *session) {
    size_t left = session->body_byte_count - session->sent;
    size_t count = left < piece_limit(session) ? left : piece_limit(session);
    unsigned char *piece = server->piece + LWS_PRE;
    memcpy(piece, session->body + session->sent, count);
    session->sent += count;
    int is_last = session->sent == session->body_byte_count;
    enum lws_write_protocol how = is_last ? LWS_WRITE_HTTP_FINAL : LWS_WRITE_HTTP;
    if (server->lws->lws_write(session->wsi, piece, count, how) != (int)count) return -1;
    if (is_last) return complete(server, session);
    server->lws->lws_set_timeout(session->wsi, PENDING_TIMEOUT_HTTP_CONTENT, STALL_SECONDS);
    server->lws->lws_callback_on_writable(session->wsi);
    return 0;
}

static int write_end(struct cws_server *server, struct session *session) {
    unsigned char *piece = server->piece + LWS_PRE;
    size_t count = 0;
    if (session->is_chunked) {
        memcpy(piece, "0\r\n\r\n", 5);
        count = 5;
    }
    if (session->is_chunked || session->is_multiplexed) {
        int written = server->lws->lws_write(session->wsi, piece, count, LWS_WRITE_HTTP_FINAL);
        if (written < (int)count) return -1;
    }
    return complete(server, session);
}

static int write_stream(struct cws_server *server, struct session *session) {
    unsigned char *head = server->piece + LWS_PRE;
    unsigned char *bytes = head + CHUNK_HEAD;
    size_t count = 0;
    ptrdiff_t last;
    do {
        last = server->handler.read(session->source, bytes + count, piece_limit(session) - count);
        if (last > 0) count += (size_t)last;
    } while (last > 0 && piece_limit(session) - count >= 188);
    session->is_waiting = last == CWS_LATER;
    if (count == 0) return last == CWS_END ? write_end(server, session) : 0;
    if (session->is_chunked) {
        char size[CHUNK_HEAD + 1];
        snprintf(size, sizeof size, "%06x\r\n", (unsigned int)count & 0xFFFFFF);
        memcpy(head, size, CHUNK_HEAD);
        memcpy(bytes + count, "\r\n", CHUNK_TAIL);
        bytes = head;
        count += CHUNK_HEAD + CHUNK_TAIL;
    }
    if (server->lws->lws_write(session->wsi, bytes, count, LWS_WRITE_HTTP) < (int)count) return -1;
    session->writable_time = session->written_time = microseconds();
    if (!session->is_waiting) server->lws->lws_callback_on_writable(session->wsi);
    return 0;
}

int cws_session_write(struct cws_server *server, struct session *session) {
    if (session->body != NULL) return write_body(server, session);
    if (session->source == NULL) return 0;
    if (!session->is_pending) return write_stream(server, session);
    struct cws_answer answer = {.status = 0};
    server->handler.poll(session->source, &answer);
    session->is_waiting = 0;
    if (answer.status != 0 || answer.source != NULL) return respond(server, session, &answer);
    poll_again(server, session);
    return 0;
}
