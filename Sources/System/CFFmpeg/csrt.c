#define _GNU_SOURCE
#include "csrt.h"

#include <cloader.h>
#include <dlfcn.h>
#include <endian.h>
#include <errno.h>
#include <pthread.h>
#include <srt/srt.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#define FUNCTIONS(F) \
    F(srt_accept) \
    F(srt_bind_acquire) \
    F(srt_close) \
    F(srt_create_socket) \
    F(srt_epoll_add_usock) \
    F(srt_epoll_create) \
    F(srt_epoll_release) \
    F(srt_epoll_remove_usock) \
    F(srt_epoll_set) \
    F(srt_epoll_uwait) \
    F(srt_getlasterror) \
    F(srt_getsndbuffer) \
    F(srt_getsockflag) \
    F(srt_getsockstate) \
    F(srt_listen) \
    F(srt_listen_callback) \
    F(srt_msgctrl_init) \
    F(srt_recvmsg2) \
    F(srt_send) \
    F(srt_setrejectreason) \
    F(srt_setsockflag) \
    F(srt_startup)

#define FIELD(name) __typeof__(name) *name;
static struct {
    FUNCTIONS(FIELD)
} library;

enum {
    BACKLOG = 1024,
    READY_LIMIT = 256,
    // libsrt counts its buffers in packets of this size: an MTU of 1500 without the IP and UDP headers.
    BUFFER_PACKET_SIZE = 1472,
};

struct csrt_listener {
    int epoll;
    csrt_access_control access;
    void *owner;
};

static int start(void) { return library.srt_startup() < 0 ? -1 : 0; }

#define SYMBOL(name) {#name, &library.name},
static const struct cloader_symbol symbols[] = {FUNCTIONS(SYMBOL) {0}};
static struct cloader_library libsrt = {.symbols = symbols, .start = start};

// libsrt has one file name for each TLS library. libavformat is loaded with RTLD_GLOBAL, so this finds its one.
static void find_library(void) {
    Dl_info info;
    void *symbol = dlsym(RTLD_DEFAULT, "srt_startup");
    if (symbol != NULL && dladdr(symbol, &info) != 0) libsrt.soname = info.dli_fname;
}

int csrt_load(char *message, size_t capacity) {
    static pthread_once_t once = PTHREAD_ONCE_INIT;
    pthread_once(&once, find_library);
    if (libsrt.soname != NULL) return cloader_load(&libsrt, message, capacity);
    snprintf(message, capacity, "this FFmpeg does not use libsrt; install Debian's ffmpeg package");
    return -1;
}

static bool set(SRTSOCKET socket, SRT_SOCKOPT option, int value) {
    return library.srt_setsockflag(socket, option, &value, sizeof value) == 0;
}

static int get(SRTSOCKET socket, SRT_SOCKOPT option) {
    int value = 0, size = sizeof value;
    return library.srt_getsockflag(socket, option, &value, &size) == 0 ? value : 0;
}

static struct csrt_address from_system(const struct sockaddr *address) {
    if (address->sa_family == AF_INET) {
        const struct sockaddr_in *v4 = (const struct sockaddr_in *)address;
        return (struct csrt_address){0, 0xFFFF00000000 | ntohl(v4->sin_addr.s_addr), ntohs(v4->sin_port)};
    }
    const struct sockaddr_in6 *v6 = (const struct sockaddr_in6 *)address;
    uint64_t halves[2];
    memcpy(halves, &v6->sin6_addr, sizeof halves);
    return (struct csrt_address){be64toh(halves[0]), be64toh(halves[1]), ntohs(v6->sin6_port)};
}

static void share_port(int descriptor, int is_shared) {
    setsockopt(descriptor, SOL_SOCKET, SO_REUSEADDR, &is_shared, sizeof is_shared);
}

int csrt_bind(struct csrt_address address, uint32_t scope, int beside, bool is_exclusive) {
    bool is_v4 = address.high == 0 && address.low >> 32 == 0xFFFF;
    int descriptor = socket(is_v4 ? AF_INET : AF_INET6, SOCK_DGRAM | SOCK_CLOEXEC, 0);
    if (descriptor < 0) return -errno;
    if (beside >= 0) {
        share_port(beside, 1);
        share_port(descriptor, 1);
    }
    int result;
    if (is_v4) {
        struct sockaddr_in v4 = {.sin_family = AF_INET, .sin_port = htons(address.port)};
        v4.sin_addr.s_addr = htonl((uint32_t)address.low);
        result = bind(descriptor, (struct sockaddr *)&v4, sizeof v4);
    } else {
        struct sockaddr_in6 v6 = {.sin6_family = AF_INET6, .sin6_port = htons(address.port), .sin6_scope_id = scope};
        uint64_t halves[2] = {htobe64(address.high), htobe64(address.low)};
        memcpy(&v6.sin6_addr, halves, sizeof halves);
        setsockopt(descriptor, IPPROTO_IPV6, IPV6_V6ONLY, &(int){0}, sizeof(int));
        result = bind(descriptor, (struct sockaddr *)&v6, sizeof v6);
    }
    result = result == 0 ? descriptor : -errno;
    if (beside >= 0) share_port(beside, 0);
    if (beside >= 0 && is_exclusive) share_port(descriptor, 0);
    if (result < 0) close(descriptor);
    return result;
}

static int listen_callback(void *opaque, SRTSOCKET socket, int version, const struct sockaddr *peer,
                           const char *stream_id) {
    (void)version;
    struct csrt_listener *listener = opaque;
    int reason = listener->access(listener->owner, socket, from_system(peer), stream_id == NULL ? "" : stream_id);
    if (reason == 0) return 0;
    library.srt_setrejectreason(socket, reason);
    return -1;
}

struct csrt_listener *csrt_listener_create(csrt_access_control access, void *owner) {
    struct csrt_listener *listener = malloc(sizeof *listener);
    if (listener == NULL) return NULL;
    *listener = (struct csrt_listener){library.srt_epoll_create(), access, owner};
    if (library.srt_epoll_set(listener->epoll, SRT_EPOLL_ENABLE_EMPTY) >= 0) return listener;
    csrt_listener_free(listener);
    return NULL;
}

void csrt_listener_free(struct csrt_listener *listener) {
    library.srt_epoll_release(listener->epoll);
    free(listener);
}

int32_t csrt_listen(struct csrt_listener *listener, int descriptor) {
    SRTSOCKET socket = library.srt_create_socket();
    // Accepted sockets inherit these. With SRTO_REUSEADDR, libsrt would share the port with FFmpeg's sockets.
    // It drops unacknowledged packets 2 s after their latency, so that a sender can stop before that.
    if (!set(socket, SRTO_RCVSYN, 0) || !set(socket, SRTO_SNDSYN, 0) || !set(socket, SRTO_REUSEADDR, 0)
        || !set(socket, SRTO_SNDDROPDELAY, 2000) || !set(socket, SRTO_IPV6ONLY, 0)) {
        close(descriptor);
    } else if (library.srt_bind_acquire(socket, descriptor) == 0
               && library.srt_listen_callback(socket, listen_callback, listener) == 0
               && library.srt_listen(socket, BACKLOG) == 0) {
        return socket;
    }
    int error = 0;
    library.srt_getlasterror(&error);
    library.srt_close(socket);
    return error > 0 ? -error : -EINVAL;
}

int32_t csrt_accept(int32_t socket) { return library.srt_accept(socket, NULL, NULL); }

void csrt_watch(struct csrt_listener *listener, int32_t socket, bool is_watched) {
    int events = SRT_EPOLL_IN | SRT_EPOLL_ERR;
    if (is_watched) {
        library.srt_epoll_add_usock(listener->epoll, socket, &events);
    } else {
        library.srt_epoll_remove_usock(listener->epoll, socket);
    }
}

int csrt_ready(struct csrt_listener *listener, int32_t *sockets, int capacity) {
    SRT_EPOLL_EVENT events[READY_LIMIT];
    if (capacity > READY_LIMIT) capacity = READY_LIMIT;
    // The result exceeds the capacity when more are ready.
    int count = library.srt_epoll_uwait(listener->epoll, events, capacity, 0);
    if (count > capacity) count = capacity;
    for (int index = 0; index < count; index++) sockets[index] = events[index].fd;
    return count < 0 ? 0 : count;
}

bool csrt_configure(int32_t socket, const char *passphrase, int latency_ms, int receive_packets) {
    // The loss list takes memory for the whole flow window at once. Packets take it as they come.
    return set(socket, SRTO_LATENCY, latency_ms) && set(socket, SRTO_FC, receive_packets)
        && set(socket, SRTO_RCVBUF, receive_packets * BUFFER_PACKET_SIZE)
        && library.srt_setsockflag(socket, SRTO_PASSPHRASE, passphrase, (int)strlen(passphrase)) == 0;
}

int csrt_receive(int32_t socket, void *buffer, int capacity, int32_t *sequence) {
    SRT_MSGCTRL control;
    library.srt_msgctrl_init(&control);
    int count = library.srt_recvmsg2(socket, buffer, capacity, &control);
    *sequence = control.pktseq;
    if (count >= 0) return count;
    return library.srt_getlasterror(NULL) == SRT_EASYNCRCV ? 0 : -1;
}

bool csrt_send(int32_t socket, const void *bytes, int count) { return library.srt_send(socket, bytes, count) == count; }

int csrt_unacknowledged(int32_t socket, int *span_ms) {
    size_t packets = 0, bytes = 0;
    *span_ms = library.srt_getsndbuffer(socket, &packets, &bytes);
    return (int)packets;
}

int csrt_unread(int32_t socket) { return get(socket, SRTO_RCVDATA); }

int32_t csrt_first_sequence(int32_t socket) { return get(socket, SRTO_ISN); }

int csrt_latency(int32_t socket, bool is_sending) { return get(socket, is_sending ? SRTO_PEERLATENCY : SRTO_RCVLATENCY); }

int csrt_mss(int32_t socket) { return get(socket, SRTO_MSS); }

bool csrt_is_connected(int32_t socket) { return library.srt_getsockstate(socket) == SRTS_CONNECTED; }

void csrt_close(int32_t socket) { library.srt_close(socket); }
