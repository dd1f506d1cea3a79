// OpenSSL's functions, under their own names, once they are loaded.
#pragma once

#include <openssl/err.h>
#include <openssl/rand.h>
#include <openssl/ssl.h>
#include <openssl/x509v3.h>

// Some are in libcrypto, which libssl brings along.
#define OPENSSL_FUNCTIONS(F) \
    F(ASN1_INTEGER_set_uint64) \
    F(ASN1_TIME_to_tm) \
    F(BIO_clear_flags) \
    F(BIO_free) \
    F(BIO_get_data) \
    F(BIO_meth_new) \
    F(BIO_meth_set_ctrl) \
    F(BIO_meth_set_read) \
    F(BIO_meth_set_write) \
    F(BIO_new) \
    F(BIO_new_mem_buf) \
    F(BIO_read) \
    F(BIO_s_mem) \
    F(BIO_set_data) \
    F(BIO_set_flags) \
    F(CRYPTO_free) \
    F(ERR_clear_error) \
    F(ERR_peek_error) \
    F(ERR_peek_last_error) \
    F(ERR_reason_error_string) \
    F(EVP_Digest) \
    F(EVP_PKEY_Q_keygen) \
    F(EVP_PKEY_free) \
    F(EVP_sha256) \
    F(OPENSSL_init_ssl) \
    F(PEM_read_bio_X509) \
    F(PEM_write_bio_PrivateKey) \
    F(PEM_write_bio_X509) \
    F(RAND_bytes) \
    F(SSL_CTX_check_private_key) \
    F(SSL_CTX_ctrl) \
    F(SSL_CTX_free) \
    F(SSL_CTX_get0_certificate) \
    F(SSL_CTX_load_verify_locations) \
    F(SSL_CTX_new) \
    F(SSL_CTX_set_default_passwd_cb) \
    F(SSL_CTX_set_default_verify_paths) \
    F(SSL_CTX_set_options) \
    F(SSL_CTX_set_verify) \
    F(SSL_CTX_use_PrivateKey_file) \
    F(SSL_CTX_use_certificate_chain_file) \
    F(SSL_ctrl) \
    F(SSL_free) \
    F(SSL_get0_peer_certificate) \
    F(SSL_get_error) \
    F(SSL_is_init_finished) \
    F(SSL_new) \
    F(SSL_pending) \
    F(SSL_read) \
    F(SSL_set1_host) \
    F(SSL_set_accept_state) \
    F(SSL_set_bio) \
    F(SSL_set_connect_state) \
    F(SSL_shutdown) \
    F(SSL_write) \
    F(TLS_method) \
    F(X509_NAME_add_entry_by_txt) \
    F(X509_check_host) \
    F(X509_check_ip_asc) \
    F(X509_free) \
    F(X509_get0_notAfter) \
    F(X509_get0_notBefore) \
    F(X509_get_X509_PUBKEY) \
    F(X509_get_serialNumber) \
    F(X509_get_subject_name) \
    F(X509_getm_notAfter) \
    F(X509_getm_notBefore) \
    F(X509_gmtime_adj) \
    F(X509_new) \
    F(X509_set_issuer_name) \
    F(X509_set_pubkey) \
    F(X509_set_version) \
    F(X509_sign) \
    F(X509_time_adj_ex) \
    F(i2d_X509_PUBKEY)

#define FIELD(name) __typeof__(name) *name;
extern struct ctls_functions {
    OPENSSL_FUNCTIONS(FIELD)
} ctls_lib;

/// Fills in `ctls_lib`; any thread may call this. Returns 0, or -1 with the reason in `message`.
int ctls_load(char *message, size_t capacity);

/// Puts the SHA-256 of the certificate's public key in `pin`. Returns 0, or -1 on failure.
int ctls_public_key_pin(const X509 *certificate, uint8_t *pin);
