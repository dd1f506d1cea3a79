#define _GNU_SOURCE
#include "server.h"

#include <arpa/inet.h>
#include <errno.h>
#include <fcntl.h>
#include <netinet/in.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/timerfd.h>
#include <unistd.h>

enum {
    // The kernel's buffer for one client, so that one who does not read costs no more.
    SEND_BUFFER_BYTE_COUNT = 256 * 1024,
    // How long a request may take to arrive.
    REQUEST_SECONDS = 5,
};

static void forget_visitor(struct cws_server *server, struct visitor *visitor) {
    if (visitor->is_making) {
        visitor->is_gone = 1;
        return;
    }
    server->handler.left(server->handler.owner, (const struct sockaddr *)&visitor->address);
    free(visitor);
}

static void accept_one(struct cws_server *server, int connection, const struct sockaddr_storage *address) {
    struct visitor *visitor = calloc(1, sizeof *visitor);
    if (visitor == NULL || !server->handler.arrived(server->handler.owner, (const struct sockaddr *)address)) {
        free(visitor);
        close(connection);
        return;
    }
    int size = SEND_BUFFER_BYTE_COUNT;
    setsockopt(connection, SOL_SOCKET, SO_SNDBUF, &size, sizeof size);
    visitor->address = *address;
    visitor->is_making = 1;
    lws_adopt_desc_t how = {
        .vh = server->vhost,
        .type = LWS_ADOPT_SOCKET | LWS_ADOPT_HTTP,
        .fd = {.sockfd = connection},
        .opaque = visitor,
    };
    // A socket that is not taken over is closed by the library.
    visitor->wsi = server->lws->lws_adopt_descriptor_vhost_via_info(&how);
    visitor->is_making = 0;
    if (visitor->wsi == NULL || visitor->is_gone) forget_visitor(server, visitor);
}

/// Takes the connections that wait. With no descriptor left, one is given up to refuse them: otherwise they would wake
/// the loop for ever.
static void accept_connections(struct cws_server *server) {
    for (;;) {
        struct sockaddr_storage address = {0};
        socklen_t size = sizeof address;
        int connection =
            accept4(server->listening, (struct sockaddr *)&address, &size, SOCK_CLOEXEC | SOCK_NONBLOCK);
        if (connection < 0 && (errno == EMFILE || errno == ENFILE)) {
            close(server->spare);
            connection = accept4(server->listening, NULL, NULL, SOCK_CLOEXEC | SOCK_NONBLOCK);
            if (connection >= 0) close(connection);
            server->spare = open("/dev/null", O_RDONLY | O_CLOEXEC);
            return;
        }
        if (connection < 0) return;
        accept_one(server, connection, &address);
    }
}

static int callback(struct lws *wsi, enum lws_callback_reasons reason, void *user, void *in, size_t length) {
    // The library also asks before it has a table of its own calls to be asked with.
    char ignored[8];
    const struct cws_functions *lws = cws_load(ignored, sizeof ignored);
    struct lws_context *context = lws != NULL && wsi != NULL ? lws->lws_get_context(wsi) : NULL;
    struct cws_server *server = context != NULL ? lws->lws_context_user(context) : NULL;
    struct session *session = user;
    struct visitor *visitor;
    if (server == NULL) return 0;
    switch (reason) {
    case LWS_CALLBACK_RAW_RX_FILE:
        if (wsi == server->timer_wsi) cws_sessions_resume(server);
        else accept_connections(server);
        return 0;
    case LWS_CALLBACK_WSI_DESTROY:
        visitor = lws->lws_get_opaque_user_data(wsi);
        // The streams of a multiplexed connection come and go without it.
        if (visitor != NULL && (visitor->is_making || visitor->wsi == wsi)) forget_visitor(server, visitor);
        return 0;
    case LWS_CALLBACK_HTTP:
        return cws_session_begin(server, session, wsi);
    case LWS_CALLBACK_HTTP_BODY:
        return session == NULL ? 0 : cws_session_take(server, session, in, length);
    case LWS_CALLBACK_HTTP_WRITEABLE:
        return session == NULL ? 0 : cws_session_write(server, session);
    case LWS_CALLBACK_HTTP_DROP_PROTOCOL:
    case LWS_CALLBACK_CLOSED_HTTP:
        if (session != NULL) cws_session_end(server, session);
        return 0;
    default:
        return 0;
    }
}

static int listen_on(struct cws_server *server, const char *address, int port) {
    struct sockaddr_in6 place6 = {.sin6_family = AF_INET6, .sin6_port = htons((uint16_t)port)};
    struct sockaddr_in place4 = {.sin_family = AF_INET, .sin_port = htons((uint16_t)port)};
    int is6 = strchr(address, ':') != NULL;
    int is_read = is6 ? inet_pton(AF_INET6, address, &place6.sin6_addr)
                      : inet_pton(AF_INET, address, &place4.sin_addr);
    if (is_read != 1) return EINVAL;
    struct sockaddr *place = is6 ? (struct sockaddr *)&place6 : (struct sockaddr *)&place4;
    socklen_t size = is6 ? sizeof place6 : sizeof place4;
    server->listening = socket(place->sa_family, SOCK_STREAM | SOCK_CLOEXEC | SOCK_NONBLOCK, 0);
    if (server->listening < 0) return errno;
    int yes = 1;
    setsockopt(server->listening, SOL_SOCKET, SO_REUSEADDR, &yes, sizeof yes);
    if (bind(server->listening, place, size) < 0 || listen(server->listening, SOMAXCONN) < 0 ||
        getsockname(server->listening, place, &size) < 0)
        return errno;
    server->port = ntohs(is6 ? place6.sin6_port : place4.sin_port);
    return 0;
}

static int begin(struct cws_server *server, int connection_limit) {
    struct lws_context_creation_info info = {0};
    info.port = CONTEXT_PORT_NO_LISTEN;
    info.protocols = server->protocols;
    info.user = server;
    info.options = LWS_SERVER_OPTION_EXPLICIT_VHOSTS;
    info.fd_limit_per_thread = (unsigned int)connection_limit + 16;
    info.max_http_header_pool = (unsigned short)connection_limit;
    info.timeout_secs = REQUEST_SECONDS;
    info.keepalive_timeout = REQUEST_SECONDS;
    info.gid = -1;
    info.uid = -1;
    cws_clear_policy(&info);
    // The library sets signals up as it likes; they are the program's.
    struct sigaction on_pipe, on_abort;
    sigset_t blocked;
    sigaction(SIGPIPE, NULL, &on_pipe);
    sigaction(SIGABRT, NULL, &on_abort);
    pthread_sigmask(SIG_SETMASK, NULL, &blocked);
    server->context = server->lws->lws_create_context(&info);
    sigaction(SIGPIPE, &on_pipe, NULL);
    sigaction(SIGABRT, &on_abort, NULL);
    pthread_sigmask(SIG_SETMASK, &blocked, NULL);
    if (server->context == NULL) return -1;
    // A request goes to the first vhost with the same port, and the library's own vhosts have CONTEXT_PORT_NO_LISTEN.
    info.port = CONTEXT_PORT_NO_LISTEN_SERVER;
    server->vhost = server->lws->lws_create_vhost(server->context, &info);
    if (server->vhost == NULL) return -1;
    lws_sock_file_fd_type descriptor = {.filefd = server->listening};
    server->listener = server->lws->lws_adopt_descriptor_vhost(
        server->vhost, LWS_ADOPT_RAW_FILE_DESC, descriptor, server->protocols[0].name, NULL);
    if (server->listener == NULL) return -1;
    descriptor.filefd = server->timer = timerfd_create(CLOCK_MONOTONIC, TFD_CLOEXEC | TFD_NONBLOCK);
    if (server->timer < 0) return -1;
    // The library closes it with the context.
    server->timer_wsi = server->lws->lws_adopt_descriptor_vhost(
        server->vhost, LWS_ADOPT_RAW_FILE_DESC, descriptor, server->protocols[0].name, NULL);
    return server->timer_wsi == NULL ? -1 : 0;
}

struct cws_server *cws_open(const char *address, int port, int connection_limit, int wake_microseconds,
                            struct cws_handler handler, int *code, char *message, size_t capacity) {
    *code = 0;
    const struct cws_functions *lws = cws_load(message, capacity);
    if (lws == NULL) return NULL;
    struct cws_server *server = calloc(1, sizeof *server);
    if (server == NULL) {
        *code = ENOMEM;
        return NULL;
    }
    server->lws = lws;
    server->handler = handler;
    server->protocols[0].name = "http";
    server->protocols[0].callback = callback;
    server->protocols[0].per_session_data_size = sizeof(struct session);
    // Without it the library sends 4 KB at a time.
    server->protocols[0].tx_packet_size = sizeof server->piece;
    server->wake_microseconds = wake_microseconds;
    server->listening = -1;
    server->spare = open("/dev/null", O_RDONLY | O_CLOEXEC);
    *code = listen_on(server, address, port);
    if (*code == 0 && begin(server, connection_limit) == 0) return server;
    if (*code == 0) snprintf(message, capacity, "libwebsockets cannot start a server");
    cws_close(server);
    return NULL;
}

int cws_port(const struct cws_server *server) { return server->port; }

void cws_run(struct cws_server *server) {
    while (!atomic_load(&server->is_stopped) && server->lws->lws_service(server->context, 0) >= 0) {
    }
}

void cws_stop(struct cws_server *server) {
    atomic_store(&server->is_stopped, 1);
    server->lws->lws_cancel_service(server->context);
}

void cws_close(struct cws_server *server) {
    int is_adopted = server->listener != NULL;
    if (server->context != NULL) server->lws->lws_context_destroy(server->context);
    if (!is_adopted && server->listening >= 0) close(server->listening);
    if (server->spare >= 0) close(server->spare);
    free(server);
}
