#include "csodium.h"

#include <cloader.h>
#include <sodium.h>

// The headers do not tell the soname: it is 23 for release 1.0.18, and 26 from 1.0.19 on. The functions below
// and their types are the same in both.
#if SODIUM_LIBRARY_VERSION_MAJOR < 26
#define SONAME "libsodium.so.23"
#define OTHER_SONAME "libsodium.so.26"
#else
#define SONAME "libsodium.so.26"
#define OTHER_SONAME "libsodium.so.23"
#endif

#define FUNCTIONS(F) \
    F(crypto_aead_xchacha20poly1305_ietf_decrypt) \
    F(crypto_aead_xchacha20poly1305_ietf_encrypt) \
    F(crypto_generichash_blake2b_final) \
    F(crypto_generichash_blake2b_init) \
    F(crypto_generichash_blake2b_update) \
    F(crypto_sign_ed25519_detached) \
    F(crypto_sign_ed25519_pk_to_curve25519) \
    F(crypto_sign_ed25519_seed_keypair) \
    F(crypto_sign_ed25519_verify_detached) \
    F(randombytes_buf) \
    F(sodium_base642bin) \
    F(sodium_bin2base64) \
    F(sodium_init) \
    F(sodium_memcmp)

#define FIELD(name) __typeof__(name) *name;
static struct {
    FUNCTIONS(FIELD)
} sodium;

static int start(void) { return sodium.sodium_init() < 0 ? -1 : 0; }

#define SYMBOL(name) {#name, &sodium.name},
static const struct cloader_symbol symbols[] = {FUNCTIONS(SYMBOL) {0}};
static struct cloader_library library = {
    .soname = SONAME, .other_soname = OTHER_SONAME, .symbols = symbols, .start = start};

const char *csodium_load(void) {
    static _Thread_local char failure[256];
    return cloader_load(&library, failure, sizeof failure) == 0 ? NULL : failure;
}

void csodium_random(void *bytes, size_t count) { sodium.randombytes_buf(bytes, count); }

void csodium_key_pair(void *public_key, void *secret_key, const void *seed) {
    sodium.crypto_sign_ed25519_seed_keypair(public_key, secret_key, seed);
}

void csodium_sign(void *signature, const void *message, size_t count, const void *secret_key) {
    sodium.crypto_sign_ed25519_detached(signature, NULL, message, count, secret_key);
}

int csodium_verify(const void *signature, const void *message, size_t count, const void *public_key) {
    return sodium.crypto_sign_ed25519_verify_detached(signature, message, count, public_key) == 0;
}

int csodium_is_public_key(const void *public_key) {
    unsigned char converted[32];
    return sodium.crypto_sign_ed25519_pk_to_curve25519(converted, public_key) == 0;
}

void csodium_hash(void *digest, size_t digest_count, const void *first, size_t first_count, const void *second,
                  size_t second_count, const void *key, size_t key_count) {
    crypto_generichash_blake2b_state state;
    sodium.crypto_generichash_blake2b_init(&state, key, key_count, digest_count);
    if (first_count > 0) sodium.crypto_generichash_blake2b_update(&state, first, first_count);
    if (second_count > 0) sodium.crypto_generichash_blake2b_update(&state, second, second_count);
    sodium.crypto_generichash_blake2b_final(&state, digest, digest_count);
}

void csodium_encrypt(void *ciphertext, const void *plaintext, size_t count, const void *associated,
                     size_t associated_count, const void *nonce, const void *key) {
    sodium.crypto_aead_xchacha20poly1305_ietf_encrypt(ciphertext, NULL, plaintext, count, associated,
                                                      associated_count, NULL, nonce, key);
}

int csodium_decrypt(void *plaintext, const void *ciphertext, size_t count, const void *associated,
                    size_t associated_count, const void *nonce, const void *key) {
    return sodium.crypto_aead_xchacha20poly1305_ietf_decrypt(plaintext, NULL, NULL, ciphertext, count, associated,
                                                             associated_count, nonce, key) == 0;
}

int csodium_equal(const void *a, const void *b, size_t count) { return sodium.sodium_memcmp(a, b, count) == 0; }

void csodium_encode(char *text, size_t capacity, const void *bytes, size_t count) {
    sodium.sodium_bin2base64(text, capacity, bytes, count, sodium_base64_VARIANT_URLSAFE_NO_PADDING);
}

int csodium_decode(void *bytes, size_t count, const char *text, size_t text_count) {
    size_t decoded = 0;
    return sodium.sodium_base642bin(bytes, count, text, text_count, NULL, &decoded, NULL,
                                    sodium_base64_VARIANT_URLSAFE_NO_PADDING) == 0 && decoded == count;
}
