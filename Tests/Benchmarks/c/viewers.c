// Viewers of /show/live over TLS, who arrive evenly. They discard the stream undecrypted, to leave the CPU to the server.
//
//   viewers PORT COUNT ARRIVAL_SECONDS SECONDS ACKNOWLEDGE
//
// With ACKNOWLEDGE 1 they join their site and acknowledge chunks, as pages do. Each second it prints the viewers, those
// refused, all bytes so far, and the longest pause of a viewer in that second in milliseconds.
#include "common.h"

#include <netinet/tcp.h>
#include <openssl/ssl.h>
#include <pthread.h>
#include <sys/epoll.h>

struct viewer {
    SSL *tls;
    int64_t received_at;
    int64_t acknowledged_at;
};

static const char request[] =
    "GET /show/live HTTP/1.1\r\nHost: bench\r\nConnection: Upgrade\r\nUpgrade: websocket\r\n"
    "Sec-WebSocket-Version: 13\r\nSec-WebSocket-Key: AAAAAAAAAAAAAAAAAAAAAA==\r\n\r\n";
static const int64_t second = 1000000000;
// So many viewers may be in their handshakes at once.
static const int joiner_count = 64;
static int port, viewer_count, acknowledges, epoll;
static _Atomic int arrived_count, watching_count, refused_count;
static SSL_CTX *context;
static int64_t start, gap, byte_count, longest_pause;
static char buffer[1 << 20];

// A text frame whose mask is zero.
static void send_text(struct viewer *viewer, const char *text) {
    char frame[128] = {(char)0x81, (char)(0x80 | strlen(text))};
    strcpy(frame + 6, text);
    SSL_write(viewer->tls, frame, 6 + (int)strlen(text));
}

// Returns 0 when the viewer is refused.
static int join(struct viewer *viewer) {
    char response[4096];
    if (SSL_connect(viewer->tls) <= 0 || SSL_write(viewer->tls, request, sizeof request - 1) <= 0) return 0;
    if (SSL_read(viewer->tls, response, sizeof response) < 12 || memcmp(response, "HTTP/1.1 101", 12) != 0) return 0;
    if (acknowledges) send_text(viewer, "{\"type\":\"share\",\"mode\":\"unsupported\",\"budget\":true}");
    send_text(viewer, "{\"type\":\"play\"}");
    watching_count++;
    return 1;
}

// Returns 0 when the viewer is disconnected.
static int watch(struct viewer *viewer) {
    ssize_t count = recv(SSL_get_fd(viewer->tls), buffer, sizeof buffer, MSG_TRUNC);
    if (count <= 0) {
        watching_count--;
        return 0;
    }
    int64_t now = now_ns();
    byte_count += count;
    if (viewer->received_at > 0 && now - viewer->received_at > longest_pause) longest_pause = now - viewer->received_at;
    // The stream begins with a keyframe. The messages before that are short.
    if (viewer->received_at > 0 || count > 2000) viewer->received_at = now;
    if (acknowledges && now - viewer->acknowledged_at >= second * 19 / 100) {
        viewer->acknowledged_at = now;
        send_text(viewer, "{\"type\":\"received\",\"bytes\":1000000000000}");
    }
    return 1;
}

static void refuse(struct viewer *viewer) {
    refused_count++;
    close(SSL_get_fd(viewer->tls));
}

// Handshakes have threads of their own, so that they do not look like pauses of the stream.
static void *run_joiner(void *unused) {
    for (int index; (index = arrived_count++) < viewer_count;) {
        sleep_until(start + index * gap);
        int descriptor = socket(AF_INET, SOCK_STREAM, 0), one = 1;
        struct sockaddr_in address = address_of("127.0.0.1", port);
        setsockopt(descriptor, IPPROTO_TCP, TCP_NODELAY, &one, sizeof one);
        if (connect(descriptor, (struct sockaddr *)&address, sizeof address)) fail("connect");
        struct viewer *viewer = calloc(1, sizeof *viewer);
        viewer->tls = SSL_new(context);
        SSL_set_fd(viewer->tls, descriptor);
        if (join(viewer)) epoll_ctl(epoll, EPOLL_CTL_ADD, descriptor, &(struct epoll_event){EPOLLIN, {.ptr = viewer}});
        else refuse(viewer);
    }
    return unused;
}

int main(int argc, char **argv) {
    if (argc != 6) return 2;
    stop_on_signals();
    signal(SIGPIPE, SIG_IGN);
    port = atoi(argv[1]);
    viewer_count = atoi(argv[2]);
    gap = atoi(argv[3]) * second / viewer_count;
    acknowledges = atoi(argv[5]);
    epoll = epoll_create1(0);
    struct epoll_event *events = calloc(viewer_count, sizeof *events);
    context = SSL_CTX_new(TLS_client_method());
    // What browsers offer first.
    SSL_CTX_set_ciphersuites(context, "TLS_AES_128_GCM_SHA256");
    SSL_CTX_set1_groups_list(context, "X25519:P-256:P-384");
    start = now_ns();
    for (int index = 0; index < joiner_count; index++) pthread_create(&(pthread_t){0}, 0, run_joiner, 0);
    for (int seconds = 1; !stopped && seconds <= atoi(argv[4]);) {
        int64_t now = now_ns();
        for (int index = 0, ready = epoll_wait(epoll, events, viewer_count, 0); index < ready; index++) {
            if (!watch(events[index].data.ptr)) refuse(events[index].data.ptr);
        }
        if (now >= start + seconds * second) {
            printf("%d %d %ld %ld\n", watching_count, refused_count, (long)byte_count, (long)(longest_pause / 1000000));
            fflush(stdout);
            longest_pause = 0;
            seconds++;
        }
        // A reader that waits in epoll would charge the server for each wake-up.
        sleep_until(now + second / 500);
    }

    // OpenSSL must not clean up while the joiners run.
    _exit(0);
}
