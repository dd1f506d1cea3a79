#define _GNU_SOURCE
#include "transport.h"

#include <errno.h>
#include <pthread.h>
#include <string.h>
#include <unistd.h>

enum {
    // The most plaintext in a TLS record. A read of this size leaves nothing in OpenSSL, where epoll would not see it.
    RECORD_BYTE_COUNT = 16 * 1024,
    // Records that one flush writes, so that a fast client does not keep the others waiting.
    FLUSH_RECORD_LIMIT = 16,
};

static size_t send_parts(struct transport *transport, struct iovec *parts, size_t part_count) {
    struct msghdr message = {.msg_iov = parts, .msg_iovlen = part_count};
    ssize_t count = sendmsg(transport->socket, &message, MSG_NOSIGNAL);
    if (count < 0) {
        if (errno != EAGAIN && errno != EINTR) transport->is_broken = true;
        return 0;
    }
    transport->sent_byte_count += (uint64_t)count;
    return (size_t)count;
}

static size_t send_bytes(struct transport *transport, const void *bytes, size_t count) {
    return send_parts(transport, &(struct iovec){(void *)bytes, count}, 1);
}

static void send_or_keep(struct transport *transport, const char *bytes, size_t count) {
    size_t sent = transport->unsent.count == 0 ? send_bytes(transport, bytes, count) : 0;
    if (!chttp_buffer_append(&transport->unsent, bytes + sent, count - sent)) transport->is_broken = true;
}

// OpenSSL writes to a BIO that takes everything. So no write has to be repeated, and none raises SIGPIPE.

static BIO_METHOD *output_method;

static int write_output(BIO *output, const char *bytes, int count) {
    send_or_keep(chttp_lib.BIO_get_data(output), bytes, (size_t)count);
    return count;
}

static long control_output(BIO *output, int command, long number, void *pointer) {
    (void)output, (void)number, (void)pointer;
    return command == BIO_CTRL_FLUSH;
}

static void make_output_method(void) {
    output_method = chttp_lib.BIO_meth_new(BIO_TYPE_SOURCE_SINK, "connection");
    if (output_method == NULL) return;
    chttp_lib.BIO_meth_set_write(output_method, write_output);
    chttp_lib.BIO_meth_set_ctrl(output_method, control_output);
}

void chttp_transport_start_tls(struct transport *transport, SSL_CTX *context) {
    static pthread_once_t once = PTHREAD_ONCE_INIT;
    pthread_once(&once, make_output_method);
    SSL *tls = transport->tls = chttp_lib.SSL_new(context);
    bool has_input = tls != NULL && chttp_lib.SSL_set_rfd(tls, transport->socket) == 1;
    BIO *output = has_input && output_method != NULL ? chttp_lib.BIO_new(output_method) : NULL;
    if (output == NULL) {
        transport->is_broken = true;
        return;
    }
    chttp_lib.BIO_set_data(output, transport);
    chttp_lib.SSL_set0_wbio(tls, output);
    chttp_lib.SSL_set_accept_state(tls);
}

void chttp_transport_read(struct transport *transport) {
    if (transport->is_broken) return;
    char bytes[RECORD_BYTE_COUNT];
    ssize_t count;
    if (transport->tls != NULL) {
        chttp_lib.ERR_clear_error();
        count = chttp_lib.SSL_read(transport->tls, bytes, sizeof bytes);
        int error = chttp_lib.SSL_get_error(transport->tls, (int)count);
        if (error == SSL_ERROR_ZERO_RETURN) transport->is_input_closed = true;
        else if (error != SSL_ERROR_NONE && error != SSL_ERROR_WANT_READ) transport->is_broken = true;
    } else {
        count = recv(transport->socket, bytes, sizeof bytes, 0);
        if (count == 0) transport->is_input_closed = true;
        else if (count < 0 && errno != EAGAIN && errno != EINTR) transport->is_broken = true;
    }
    if (count > 0 && !chttp_buffer_append(&transport->unread, bytes, (size_t)count)) transport->is_broken = true;
}

void chttp_transport_write(struct transport *transport, const void *bytes, size_t count) {
    if (transport->is_broken || count == 0) return;
    if (transport->tls == NULL) send_or_keep(transport, bytes, count);
    else if (chttp_lib.SSL_write(transport->tls, bytes, (int)count) != (int)count) transport->is_broken = true;
}

void chttp_transport_share(struct transport *transport, const uint8_t *header, size_t count, struct chttp_shared shared) {
    if (count > 0) memcpy(transport->header, header, count);
    transport->header_byte_count = count;
    transport->shared = shared;
    transport->shared_offset = 0;
}

/// Sets `parts` to what is left of the header and of the shared bytes; returns how many bytes that is.
static size_t find_rest(struct transport *transport, struct iovec parts[2]) {
    size_t offset = transport->shared_offset;
    size_t of_header = offset < transport->header_byte_count ? offset : transport->header_byte_count;
    size_t left = transport->shared.byte_count - (offset - of_header);
    parts[0] = (struct iovec){transport->header + of_header, transport->header_byte_count - of_header};
    // Empty shared bytes may have no address.
    const uint8_t *rest = left > 0 ? transport->shared.bytes + (offset - of_header) : transport->header;
    parts[1] = (struct iovec){(void *)rest, left};
    return parts[0].iov_len + left;
}

static size_t write_record(struct transport *transport, const struct iovec parts[2]) {
    char record[RECORD_BYTE_COUNT];
    size_t room = sizeof record - parts[0].iov_len;
    size_t count = parts[1].iov_len < room ? parts[1].iov_len : room;
    memcpy(mempcpy(record, parts[0].iov_base, parts[0].iov_len), parts[1].iov_base, count);
    chttp_transport_write(transport, record, parts[0].iov_len + count);
    return parts[0].iov_len + count;
}

bool chttp_transport_flush(struct transport *transport) {
    struct chttp_buffer *unsent = &transport->unsent;
    if (unsent->count > 0) chttp_buffer_drop(unsent, send_bytes(transport, chttp_buffer_text(unsent), unsent->count));
    struct iovec parts[2];
    int write_limit = transport->tls == NULL ? 1 : FLUSH_RECORD_LIMIT;
    for (int writes = 0; unsent->count == 0 && !transport->is_broken; writes++) {
        if (transport->shared.object == NULL || find_rest(transport, parts) == 0) return true;
        if (writes == write_limit) break;
        transport->shared_offset +=
            transport->tls == NULL ? send_parts(transport, parts, 2) : write_record(transport, parts);
    }
    return false;
}

void chttp_transport_end_tls(struct transport *transport) {
    if (transport->tls == NULL) return;
    chttp_lib.SSL_shutdown(transport->tls);
    chttp_lib.SSL_free(transport->tls);
    transport->tls = NULL;
}

void chttp_transport_close(struct transport *transport) {
    chttp_lib.SSL_free(transport->tls);
    close(transport->socket);
    chttp_buffer_clear(&transport->unread);
    chttp_buffer_clear(&transport->unsent);
}
