#define _GNU_SOURCE
#include "ccertificate.h"
#include "library.h"

#include <stdio.h>
#include <string.h>

int ctls_sha256(const uint8_t *bytes, size_t byte_count, uint8_t *digest) {
    unsigned int count = 0;
    if (ctls_load(NULL, 0) != 0) return -1;
    return ctls_lib.EVP_Digest(bytes, byte_count, digest, &count, ctls_lib.EVP_sha256(), NULL) == 1 && count == 32 ? 0 : -1;
}

static int fill_in(X509 *certificate, EVP_PKEY *key) {
    uint64_t serial = 0;
    ctls_lib.RAND_bytes((unsigned char *)&serial, sizeof serial);
    X509_NAME *name = ctls_lib.X509_get_subject_name(certificate);
    return ctls_lib.X509_set_version(certificate, 2) == 1 &&
        ctls_lib.ASN1_INTEGER_set_uint64(ctls_lib.X509_get_serialNumber(certificate), serial >> 1) == 1 &&
        // A day back, for clocks that are a little slow.
        ctls_lib.X509_gmtime_adj(ctls_lib.X509_getm_notBefore(certificate), -86400) != NULL &&
        ctls_lib.X509_time_adj_ex(ctls_lib.X509_getm_notAfter(certificate), 36525, 0, NULL) != NULL &&
        ctls_lib.X509_set_pubkey(certificate, key) == 1 &&
        ctls_lib.X509_NAME_add_entry_by_txt(
            name, "CN", MBSTRING_ASC, (const unsigned char *)"freshet coordinator", -1, -1, 0) == 1 &&
        ctls_lib.X509_set_issuer_name(certificate, name) == 1 &&
        ctls_lib.X509_sign(certificate, key, ctls_lib.EVP_sha256()) > 0;
}

ptrdiff_t ctls_certificate_make(char *text, size_t text_capacity, char *message, size_t capacity) {
    if (ctls_load(message, capacity) != 0) return -1;
    ptrdiff_t count = -1;
    EVP_PKEY *key = ctls_lib.EVP_PKEY_Q_keygen(NULL, NULL, "EC", "P-256");
    X509 *certificate = ctls_lib.X509_new();
    BIO *paper = ctls_lib.BIO_new(ctls_lib.BIO_s_mem());
    if (key != NULL && certificate != NULL && paper != NULL && fill_in(certificate, key) &&
        ctls_lib.PEM_write_bio_PrivateKey(paper, key, NULL, NULL, 0, NULL, NULL) == 1 &&
        ctls_lib.PEM_write_bio_X509(paper, certificate) == 1)
        count = ctls_lib.BIO_read(paper, text, (int)text_capacity);
    if (paper != NULL) ctls_lib.BIO_free(paper);
    if (certificate != NULL) ctls_lib.X509_free(certificate);
    if (key != NULL) ctls_lib.EVP_PKEY_free(key);
    if (count > 0 && (size_t)count < text_capacity) return count;
    snprintf(message, capacity, "libcrypto cannot make a certificate");
    return -1;
}

int ctls_public_key_pin(const X509 *certificate, uint8_t *pin) {
    unsigned char *bytes = NULL;
    int count = ctls_lib.i2d_X509_PUBKEY(ctls_lib.X509_get_X509_PUBKEY(certificate), &bytes);
    int status = count > 0 ? ctls_sha256(bytes, (size_t)count, pin) : -1;
    ctls_lib.CRYPTO_free(bytes, __FILE__, __LINE__);
    return status;
}

int ctls_certificate_pin(const char *pem, size_t byte_count, uint8_t *pin, char *message, size_t capacity) {
    if (ctls_load(message, capacity) != 0) return -1;
    BIO *paper = ctls_lib.BIO_new_mem_buf(pem, (int)byte_count);
    X509 *certificate = paper != NULL ? ctls_lib.PEM_read_bio_X509(paper, NULL, NULL, NULL) : NULL;
    int status = certificate != NULL ? ctls_public_key_pin(certificate, pin) : -1;
    ctls_lib.X509_free(certificate);
    if (paper != NULL) ctls_lib.BIO_free(paper);
    if (status != 0) snprintf(message, capacity, "it holds no certificate in PEM");
    return status;
}
