// The floor of a TLS fan-out: one thread that gives each chunk to each viewer by one SSL_write.
//
//   tls-write PORT PEM KILOBITS CHUNKS_PER_SECOND
#include "common.h"

#include <netinet/tcp.h>
#include <openssl/ssl.h>

static SSL *viewers[1 << 16];
static char bytes[1 << 16];

int main(int argc, char **argv) {
    if (argc != 5) return 2;
    stop_on_signals();
    signal(SIGPIPE, SIG_IGN);
    SSL_CTX *context = SSL_CTX_new(TLS_server_method());
    SSL_CTX_use_certificate_chain_file(context, argv[2]);
    SSL_CTX_use_PrivateKey_file(context, argv[2], SSL_FILETYPE_PEM);
    int listener = socket(AF_INET, SOCK_STREAM, 0), one = 1, count = 0;
    setsockopt(listener, SOL_SOCKET, SO_REUSEADDR, &one, sizeof one);
    setsockopt(listener, IPPROTO_TCP, TCP_NODELAY, &one, sizeof one);
    struct sockaddr_in address = address_of("127.0.0.1", atoi(argv[1]));
    if (bind(listener, (struct sockaddr *)&address, sizeof address) || listen(listener, SOMAXCONN)) fail("listen");
    // The stream begins when no viewer has come for a second.
    while (count < 1 << 16 && poll(&(struct pollfd){listener, POLLIN, 0}, 1, count > 0 ? 1000 : 60000) > 0) {
        SSL *viewer = viewers[count++] = SSL_new(context);
        SSL_set_fd(viewer, accept(listener, 0, 0));
        SSL_accept(viewer);
        SSL_read(viewer, bytes, sizeof bytes);
        SSL_write(viewer, "HTTP/1.1 101 \r\n\r\n", 17);
    }
    int rate = atoi(argv[4]), size = atoi(argv[3]) * 125 / rate;
    if (size > (int)sizeof bytes) return 2;
    for (int64_t due = now_ns(); !stopped && count > 0; sleep_until(due += 1000000000 / rate)) {
        for (int index = 0; index < count; index++) SSL_write(viewers[index], bytes, size);
    }
}
