// The parts of libsodium that Freshet uses. The library is opened when first needed, so a program that neither signs nor
// verifies does not load it. Call any other function only after csodium_load has succeeded. All are thread-safe.
#ifndef CSODIUM_H
#define CSODIUM_H

#include <stddef.h>

/// Loads the library: NULL on success, otherwise why it cannot be used.
const char *csodium_load(void);

/// Fills `bytes` from the system's random generator.
void csodium_random(void *bytes, size_t count);

/// The Ed25519 key pair of a 32-byte seed: 32 public and 64 secret bytes.
void csodium_key_pair(void *public_key, void *secret_key, const void *seed);

/// Writes the 64-byte Ed25519 signature of `message`.
void csodium_sign(void *signature, const void *message, size_t count, const void *secret_key);

/// 1 when `signature` is valid for `message`, else 0.
int csodium_verify(const void *signature, const void *message, size_t count, const void *public_key);

/// 1 when `public_key` is a point that an Ed25519 key pair can have, else 0.
int csodium_is_public_key(const void *public_key);

/// BLAKE2b of `first` followed by `second`. The digest has 16 to 64 bytes, and the key none or 16 to 64.
void csodium_hash(void *digest, size_t digest_count, const void *first, size_t first_count, const void *second,
                  size_t second_count, const void *key, size_t key_count);

/// XChaCha20-Poly1305 with a 24-byte nonce and a 32-byte key. Writes `count` + 16 bytes.
void csodium_encrypt(void *ciphertext, const void *plaintext, size_t count, const void *associated,
                     size_t associated_count, const void *nonce, const void *key);

/// The reverse, writing `count` - 16 bytes: 1 when the ciphertext is authentic, else 0.
int csodium_decrypt(void *plaintext, const void *ciphertext, size_t count, const void *associated,
                    size_t associated_count, const void *nonce, const void *key);

/// 1 when the bytes are equal, else 0, in a time that does not depend on them.
int csodium_equal(const void *a, const void *b, size_t count);

/// Writes `bytes` as base64url without padding, and a NUL. `text` holds `count` * 4 / 3 + 2 bytes or more.
void csodium_encode(char *text, size_t capacity, const void *bytes, size_t count);

/// 1 when `text` is base64url without padding of exactly `count` bytes, else 0.
int csodium_decode(void *bytes, size_t count, const char *text, size_t text_count);

#endif
