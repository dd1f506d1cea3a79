// Reads a server's certificate and key. A `chttp_tls` is OpenSSL's SSL_CTX.
#define _GNU_SOURCE
#include "chttpserver.h"
#include "library.h"

#include <errno.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>
#include <time.h>
#include <unistd.h>

enum { FILE_BYTE_LIMIT = 1024 * 1024 };

/// Without this, OpenSSL asks at the terminal.
static int refuse_passphrase(char *buffer, int capacity, int is_writing, void *owner) {
    (void)buffer, (void)capacity, (void)is_writing, (void)owner;
    return -1;
}

static bool is_readable(const char *kind, const char *path, char *message, size_t capacity) {
    struct stat status;
    const char *reason = NULL;
    if (stat(path, &status) != 0 || eaccess(path, R_OK) != 0) reason = strerror(errno);
    else if (!S_ISREG(status.st_mode)) reason = "it is not a regular file";
    else if (status.st_size > FILE_BYTE_LIMIT) reason = "it is larger than 1 MiB";
    if (reason != NULL) snprintf(message, capacity, "cannot read the TLS %s %s: %s", kind, path, reason);
    return reason == NULL;
}

static bool use_files(SSL_CTX *context, const char *certificate, const char *key, char *message, size_t capacity) {
    if (!is_readable("certificate", certificate, message, capacity) || !is_readable("key", key, message, capacity))
        return false;
    // The key comes first: then a certificate for another key discards it, and the last check fails.
    if (chttp_lib.SSL_CTX_use_PrivateKey_file(context, key, SSL_FILETYPE_PEM) != 1) {
        snprintf(message, capacity, "the TLS key %s is not a private key in PEM without a passphrase", key);
        return false;
    }
    chttp_lib.ERR_clear_error();
    if (chttp_lib.SSL_CTX_use_certificate_chain_file(context, certificate) != 1) {
        unsigned long error = chttp_lib.ERR_peek_error();
        const char *reason = ERR_GET_LIB(error) == ERR_LIB_SSL ? chttp_lib.ERR_reason_error_string(error) : NULL;
        if (reason != NULL) snprintf(message, capacity, "OpenSSL refuses the TLS certificate %s: %s", certificate, reason);
        else snprintf(message, capacity, "the TLS certificate %s is not a certificate chain in PEM", certificate);
        return false;
    }
    if (chttp_lib.SSL_CTX_check_private_key(context) == 1) return true;
    snprintf(message, capacity, "the TLS key %s does not match the first certificate in %s", key, certificate);
    return false;
}

struct chttp_tls *chttp_tls_open(const char *certificate_path, const char *key_path, char *message, size_t capacity) {
    if (chttp_load(message, capacity) != 0) return NULL;
    SSL_CTX *context = chttp_lib.SSL_CTX_new(chttp_lib.TLS_server_method());
    if (context == NULL) {
        snprintf(message, capacity, "OpenSSL cannot start a TLS server");
        return NULL;
    }
    chttp_lib.SSL_CTX_ctrl(context, SSL_CTRL_SET_MIN_PROTO_VERSION, TLS1_2_VERSION, NULL);
    chttp_lib.SSL_CTX_ctrl(context, SSL_CTRL_MODE, SSL_MODE_RELEASE_BUFFERS, NULL);
    // Each read handles one record, whatever its kind.
    chttp_lib.SSL_CTX_ctrl(context, SSL_CTRL_CLEAR_MODE, SSL_MODE_AUTO_RETRY, NULL);
    // Clients resume by tickets, which need no memory here.
    chttp_lib.SSL_CTX_ctrl(context, SSL_CTRL_SET_SESS_CACHE_MODE, SSL_SESS_CACHE_OFF, NULL);
    // HTTP shows by itself whether a request is complete.
    chttp_lib.SSL_CTX_set_options(context, SSL_OP_NO_RENEGOTIATION | SSL_OP_IGNORE_UNEXPECTED_EOF);
    chttp_lib.SSL_CTX_set_default_passwd_cb(context, refuse_passphrase);
    bool is_usable = use_files(context, certificate_path, key_path, message, capacity);
    chttp_lib.ERR_clear_error();
    if (is_usable) return (struct chttp_tls *)context;
    chttp_lib.SSL_CTX_free(context);
    return NULL;
}

static int64_t unix_seconds(const ASN1_TIME *time) {
    struct tm fields;
    return chttp_lib.ASN1_TIME_to_tm(time, &fields) == 1 ? timegm(&fields) : 0;
}

void chttp_tls_validity(struct chttp_tls *tls, int64_t *start, int64_t *end) {
    X509 *certificate = chttp_lib.SSL_CTX_get0_certificate((SSL_CTX *)tls);
    *start = unix_seconds(chttp_lib.X509_get0_notBefore(certificate));
    *end = unix_seconds(chttp_lib.X509_get0_notAfter(certificate));
}

bool chttp_tls_is_for(struct chttp_tls *tls, const char *host) {
    X509 *certificate = chttp_lib.SSL_CTX_get0_certificate((SSL_CTX *)tls);
    int match = chttp_lib.X509_check_ip_asc(certificate, host, 0);
    // The host is no address. Browsers ignore the subject's common name.
    if (match == -2) match = chttp_lib.X509_check_host(certificate, host, 0, X509_CHECK_FLAG_NEVER_CHECK_SUBJECT, NULL);
    return match == 1;
}

void chttp_tls_close(struct chttp_tls *tls) { chttp_lib.SSL_CTX_free((SSL_CTX *)tls); }
