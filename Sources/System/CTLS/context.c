// The settings of servers and clients. A `ctls_context` is OpenSSL's SSL_CTX.
#define _GNU_SOURCE
#include "ctls.h"
#include "library.h"

#include <cloader.h>
#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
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
    if (ctls_lib.SSL_CTX_use_PrivateKey_file(context, key, SSL_FILETYPE_PEM) != 1) {
        snprintf(message, capacity, "the TLS key %s is not a private key in PEM without a passphrase", key);
        return false;
    }
    ctls_lib.ERR_clear_error();
    if (ctls_lib.SSL_CTX_use_certificate_chain_file(context, certificate) != 1) {
        unsigned long error = ctls_lib.ERR_peek_error();
        const char *reason = ERR_GET_LIB(error) == ERR_LIB_SSL ? ctls_lib.ERR_reason_error_string(error) : NULL;
        if (reason != NULL) snprintf(message, capacity, "OpenSSL refuses the TLS certificate %s: %s", certificate, reason);
        else snprintf(message, capacity, "the TLS certificate %s is not a certificate chain in PEM", certificate);
        return false;
    }
    if (ctls_lib.SSL_CTX_check_private_key(context) == 1) return true;
    snprintf(message, capacity, "the TLS key %s does not match the first certificate in %s", key, certificate);
    return false;
}

static SSL_CTX *make_context(char *message, size_t capacity) {
    if (ctls_load(message, capacity) != 0) return NULL;
    SSL_CTX *context = ctls_lib.SSL_CTX_new(ctls_lib.TLS_method());
    if (context == NULL) {
        snprintf(message, capacity, "OpenSSL cannot start; check its configuration file");
        return NULL;
    }
    // The system's policy may ask for more.
    if (ctls_lib.SSL_CTX_ctrl(context, SSL_CTRL_GET_MIN_PROTO_VERSION, 0, NULL) < TLS1_2_VERSION)
        ctls_lib.SSL_CTX_ctrl(context, SSL_CTRL_SET_MIN_PROTO_VERSION, TLS1_2_VERSION, NULL);
    ctls_lib.SSL_CTX_ctrl(context, SSL_CTRL_MODE, SSL_MODE_RELEASE_BUFFERS | SSL_MODE_AUTO_RETRY, NULL);
    // Clients resume by tickets, which need no memory here.
    ctls_lib.SSL_CTX_ctrl(context, SSL_CTRL_SET_SESS_CACHE_MODE, SSL_SESS_CACHE_OFF, NULL);
    ctls_lib.SSL_CTX_set_options(context, SSL_OP_NO_RENEGOTIATION);
    return context;
}

struct ctls_context *ctls_client_context(bool verifies, char *message, size_t capacity) {
    SSL_CTX *context = make_context(message, capacity);
    if (context != NULL && verifies) {
        ctls_lib.SSL_CTX_set_default_verify_paths(context);
        const char *authorities = getenv("SSL_CERT_FILE") == NULL ? cloader_authorities() : NULL;
        if (authorities != NULL) ctls_lib.SSL_CTX_load_verify_locations(context, authorities, NULL);
        ctls_lib.SSL_CTX_set_verify(context, SSL_VERIFY_PEER, NULL);
    }
    return (struct ctls_context *)context;
}

struct ctls_context *ctls_server_context(
    const char *certificate_path, const char *key_path, char *message, size_t capacity) {
    SSL_CTX *context = make_context(message, capacity);
    if (context == NULL) return NULL;
    ctls_lib.SSL_CTX_set_default_passwd_cb(context, refuse_passphrase);
    bool is_usable = use_files(context, certificate_path, key_path, message, capacity);
    ctls_lib.ERR_clear_error();
    if (is_usable) return (struct ctls_context *)context;
    ctls_lib.SSL_CTX_free(context);
    return NULL;
}

static int64_t unix_seconds(const ASN1_TIME *time) {
    struct tm fields;
    return ctls_lib.ASN1_TIME_to_tm(time, &fields) == 1 ? timegm(&fields) : 0;
}

void ctls_context_validity(struct ctls_context *tls, int64_t *start, int64_t *end) {
    X509 *certificate = ctls_lib.SSL_CTX_get0_certificate((SSL_CTX *)tls);
    *start = unix_seconds(ctls_lib.X509_get0_notBefore(certificate));
    *end = unix_seconds(ctls_lib.X509_get0_notAfter(certificate));
}

bool ctls_context_is_for(struct ctls_context *tls, const char *host) {
    X509 *certificate = ctls_lib.SSL_CTX_get0_certificate((SSL_CTX *)tls);
    int match = ctls_lib.X509_check_ip_asc(certificate, host, 0);
    // The host is no address. Browsers ignore the subject's common name.
    if (match == -2) match = ctls_lib.X509_check_host(certificate, host, 0, X509_CHECK_FLAG_NEVER_CHECK_SUBJECT, NULL);
    return match == 1;
}

void ctls_context_close(struct ctls_context *tls) { ctls_lib.SSL_CTX_free((SSL_CTX *)tls); }
