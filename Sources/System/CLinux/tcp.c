#define _GNU_SOURCE
#include "clinux_tcp.h"

#include <errno.h>
#include <limits.h>
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <sys/ioctl.h>
#include <sys/socket.h>
#include <unistd.h>

static int or_errno(ssize_t result) { return result < 0 ? -errno : (int)result; }

static void share_port(int descriptor, const int *others, size_t other_count, int is_shared) {
    for (size_t index = 0; index < other_count; index++) {
        setsockopt(others[index], SOL_SOCKET, SO_REUSEPORT, &is_shared, sizeof is_shared);
    }
    if (other_count > 0) setsockopt(descriptor, SOL_SOCKET, SO_REUSEPORT, &is_shared, sizeof is_shared);
}

int clinux_tcp_listen(const struct clinux_address *address, const int *replaced, size_t replaced_count) {
    int family = clinux_address_family(address);
    int descriptor = socket(family, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0);
    if (descriptor < 0) return -errno;
    int on = 1, off = 0;
    // Connections of an earlier process may still be in TIME_WAIT.
    setsockopt(descriptor, SOL_SOCKET, SO_REUSEADDR, &on, sizeof on);
    if (family == AF_INET6) setsockopt(descriptor, IPPROTO_IPV6, IPV6_V6ONLY, &off, sizeof off);
    // Accepted sockets inherit it.
    setsockopt(descriptor, IPPROTO_TCP, TCP_NODELAY, &on, sizeof on);
    share_port(descriptor, replaced, replaced_count, 1);
    int result = or_errno(bind(descriptor, (const struct sockaddr *)address->bytes, address->length));
    // The kernel reduces the backlog to net.core.somaxconn, which may be above the constant SOMAXCONN.
    if (result == 0) result = or_errno(listen(descriptor, INT_MAX));
    share_port(descriptor, replaced, replaced_count, 0);
    if (result == 0) return descriptor;
    close(descriptor);
    return result;
}

int clinux_tcp_accept(int listener, struct clinux_address *peer) {
    socklen_t length = sizeof peer->bytes;
    int result = or_errno(accept4(listener, (struct sockaddr *)peer->bytes, &length, SOCK_NONBLOCK | SOCK_CLOEXEC));
    peer->length = length;
    return result;
}

int clinux_tcp_connect(const struct clinux_address *peer, const struct clinux_address *local) {
    int descriptor = socket(clinux_address_family(peer), SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0);
    if (descriptor < 0) return -errno;
    setsockopt(descriptor, IPPROTO_TCP, TCP_NODELAY, &(int){1}, sizeof(int));
    if ((local->length == 0 || bind(descriptor, (const struct sockaddr *)local->bytes, local->length) == 0)
        && (connect(descriptor, (const struct sockaddr *)peer->bytes, peer->length) == 0 || errno == EINPROGRESS)) {
        return descriptor;
    }
    int error = errno;
    close(descriptor);
    return -error;
}

int clinux_tcp_error(int descriptor) {
    int error = 0;
    return getsockopt(descriptor, SOL_SOCKET, SO_ERROR, &error, &(socklen_t){sizeof error}) < 0 ? -errno : -error;
}

int clinux_tcp_queued_byte_count(int descriptor) {
    int count = 0;
    return ioctl(descriptor, TIOCOUTQ, &count) < 0 ? -errno : count;
}

int clinux_unread_byte_count(int descriptor) {
    int count = 0;
    return ioctl(descriptor, FIONREAD, &count) < 0 ? -errno : count;
}

uint32_t clinux_tcp_milliseconds_since_send(int descriptor) {
    struct tcp_info info = {0};
    getsockopt(descriptor, IPPROTO_TCP, TCP_INFO, &info, &(socklen_t){sizeof info});
    return info.tcpi_last_data_sent;
}

int clinux_tcp_receive(int descriptor, void *bytes, size_t capacity) {
    return or_errno(recv(descriptor, bytes, capacity, 0));
}

int clinux_tcp_send(int descriptor, const void *bytes, size_t byte_count) {
    return or_errno(send(descriptor, bytes, byte_count, MSG_NOSIGNAL));
}

int clinux_tcp_shut_down(int descriptor) { return or_errno(shutdown(descriptor, SHUT_WR)); }
