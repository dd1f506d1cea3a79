// OpenSSL's SSL object on a BIO that reads from the caller's bytes and writes to its callback.
#include "ctls.h"
#include "library.h"

#include <pthread.h>
#include <stdlib.h>
#include <string.h>

struct ctls_session {
    SSL *ssl;
    const char *input;
    size_t input_count;
    ctls_output output;
    void *owner;
};

static int read_input(BIO *bio, char *buffer, int capacity) {
    struct ctls_session *session = ctls_lib.BIO_get_data(bio);
    ctls_lib.BIO_clear_flags(bio, BIO_FLAGS_READ | BIO_FLAGS_SHOULD_RETRY);
    if (session->input_count == 0) {
        ctls_lib.BIO_set_flags(bio, BIO_FLAGS_READ | BIO_FLAGS_SHOULD_RETRY);
        return -1;
    }
    size_t count = session->input_count < (size_t)capacity ? session->input_count : (size_t)capacity;
    memcpy(buffer, session->input, count);
    session->input += count;
    session->input_count -= count;
    return (int)count;
}

static int write_output(BIO *bio, const char *bytes, int count) {
    struct ctls_session *session = ctls_lib.BIO_get_data(bio);
    session->output(session->owner, bytes, (size_t)count);
    return count;
}

static long control(BIO *bio, int command, long number, void *pointer) {
    (void)bio, (void)number, (void)pointer;
    return command == BIO_CTRL_FLUSH;
}

static BIO_METHOD *method;

static void make_method(void) {
    method = ctls_lib.BIO_meth_new(BIO_TYPE_SOURCE_SINK, "session");
    if (method == NULL) return;
    ctls_lib.BIO_meth_set_read(method, read_input);
    ctls_lib.BIO_meth_set_write(method, write_output);
    ctls_lib.BIO_meth_set_ctrl(method, control);
}

/// A server name indication cannot be an address (RFC 6066 section 3). SSL_set1_host takes both.
static bool set_host(SSL *ssl, const char *host, bool is_name) {
    if (is_name && ctls_lib.SSL_ctrl(ssl, SSL_CTRL_SET_TLSEXT_HOSTNAME, TLSEXT_NAMETYPE_host_name, (void *)host) != 1)
        return false;
    return ctls_lib.SSL_set1_host(ssl, host) == 1;
}

struct ctls_session *ctls_session_open(
    struct ctls_context *context, const char *host, bool is_name, ctls_output output, void *owner) {
    static pthread_once_t once = PTHREAD_ONCE_INIT;
    pthread_once(&once, make_method);
    struct ctls_session *session = malloc(sizeof *session);
    if (session == NULL) return NULL;
    SSL *ssl = ctls_lib.SSL_new((SSL_CTX *)context);
    *session = (struct ctls_session){.ssl = ssl, .output = output, .owner = owner};
    bool is_ready = ssl != NULL && method != NULL && (host == NULL || set_host(ssl, host, is_name));
    BIO *bio = is_ready ? ctls_lib.BIO_new(method) : NULL;
    if (bio == NULL) {
        ctls_session_close(session);
        return NULL;
    }
    ctls_lib.BIO_set_data(bio, session);
    ctls_lib.SSL_set_bio(ssl, bio, bio);
    if (host == NULL) ctls_lib.SSL_set_accept_state(ssl);
    else ctls_lib.SSL_set_connect_state(ssl);
    return session;
}

void ctls_session_set_input(struct ctls_session *session, const void *bytes, size_t count) {
    session->input = bytes;
    session->input_count = count;
}

int ctls_session_read(struct ctls_session *session, void *buffer, int capacity) {
    SSL *ssl = session->ssl;
    // OpenSSL would allocate its buffer only to find nothing.
    if (session->input_count == 0 && ctls_lib.SSL_is_init_finished(ssl) && ctls_lib.SSL_pending(ssl) == 0)
        return CTLS_NEEDS_INPUT;
    if (ctls_lib.ERR_peek_error() != 0) ctls_lib.ERR_clear_error();
    int count = ctls_lib.SSL_read(ssl, buffer, capacity);
    if (count > 0) return count;
    session->input_count = 0;
    int error = ctls_lib.SSL_get_error(ssl, count);
    if (error == SSL_ERROR_WANT_READ) return CTLS_NEEDS_INPUT;
    if (error == SSL_ERROR_ZERO_RETURN) return CTLS_END;
    return ERR_GET_REASON(ctls_lib.ERR_peek_last_error()) == SSL_R_CERTIFICATE_VERIFY_FAILED ? CTLS_UNTRUSTED : CTLS_FAILED;
}

const char *ctls_failure_reason(void) {
    const char *reason = ctls_lib.ERR_reason_error_string(ctls_lib.ERR_peek_error());
    return reason != NULL ? reason : "unknown error";
}

bool ctls_session_write(struct ctls_session *session, const void *bytes, int count) {
    return ctls_lib.SSL_write(session->ssl, bytes, count) == count;
}

bool ctls_session_is_established(const struct ctls_session *session) { return ctls_lib.SSL_is_init_finished(session->ssl); }

bool ctls_session_peer_pin(const struct ctls_session *session, uint8_t *pin) {
    const X509 *certificate = ctls_lib.SSL_get0_peer_certificate(session->ssl);
    return certificate != NULL && ctls_public_key_pin(certificate, pin) == 0;
}

void ctls_session_shut_down(struct ctls_session *session) { ctls_lib.SSL_shutdown(session->ssl); }

void ctls_session_close(struct ctls_session *session) {
    if (session != NULL) ctls_lib.SSL_free(session->ssl);
    free(session);
}
