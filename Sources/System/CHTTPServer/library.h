// The functions of http-parser, wslay and OpenSSL, under their own names, once they are loaded.
#pragma once

#include <http_parser.h>
#include <openssl/err.h>
#include <openssl/sha.h>
#include <openssl/ssl.h>
#include <openssl/x509v3.h>
#include <wslay/wslay.h>

#define PARSER_FUNCTIONS(F) \
    F(http_errno_description) \
    F(http_method_str) \
    F(http_parser_execute) \
    F(http_parser_init) \
    F(http_parser_pause) \
    F(http_should_keep_alive) \
    F(http_status_str)

#define WSLAY_FUNCTIONS(F) \
    F(wslay_event_config_set_max_recv_msg_length) \
    F(wslay_event_context_free) \
    F(wslay_event_context_server_init) \
    F(wslay_event_get_close_sent) \
    F(wslay_event_get_queued_msg_count) \
    F(wslay_event_queue_close) \
    F(wslay_event_recv) \
    F(wslay_event_send) \
    F(wslay_event_set_error) \
    F(wslay_event_want_write)

// Some are in libcrypto, which libssl brings along.
#define OPENSSL_FUNCTIONS(F) \
    F(ASN1_TIME_to_tm) \
    F(BIO_get_data) \
    F(BIO_meth_new) \
    F(BIO_meth_set_ctrl) \
    F(BIO_meth_set_write) \
    F(BIO_new) \
    F(BIO_set_data) \
    F(ERR_clear_error) \
    F(ERR_peek_error) \
    F(ERR_reason_error_string) \
    F(EVP_EncodeBlock) \
    F(OPENSSL_init_ssl) \
    F(SHA1) \
    F(SSL_CTX_check_private_key) \
    F(SSL_CTX_ctrl) \
    F(SSL_CTX_free) \
    F(SSL_CTX_get0_certificate) \
    F(SSL_CTX_new) \
    F(SSL_CTX_set_default_passwd_cb) \
    F(SSL_CTX_set_options) \
    F(SSL_CTX_up_ref) \
    F(SSL_CTX_use_PrivateKey_file) \
    F(SSL_CTX_use_certificate_chain_file) \
    F(SSL_free) \
    F(SSL_get_error) \
    F(SSL_new) \
    F(SSL_read) \
    F(SSL_set0_wbio) \
    F(SSL_set_accept_state) \
    F(SSL_set_rfd) \
    F(SSL_shutdown) \
    F(SSL_write) \
    F(TLS_server_method) \
    F(X509_check_host) \
    F(X509_check_ip_asc) \
    F(X509_get0_notAfter) \
    F(X509_get0_notBefore)

#define FIELD(name) __typeof__(name) *name;

extern struct chttp_functions {
    PARSER_FUNCTIONS(FIELD)
    WSLAY_FUNCTIONS(FIELD)
    OPENSSL_FUNCTIONS(FIELD)
} chttp_lib;

/// Fills in `chttp_lib`; any thread may call this. Returns 0, or -1 with the reason in `message`.
int chttp_load(char *message, size_t capacity);
