// TLS by OpenSSL, which is loaded on first use. A session has no socket: its caller moves the bytes.
#pragma once

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

/// What sessions share. Any thread may use it.
struct ctls_context;

/// Reads a certificate chain and its private key from PEM files. Returns NULL with a sentence in `message` on failure.
struct ctls_context *_Nullable ctls_server_context(
    const char *_Nonnull certificate_path, const char *_Nonnull key_path, char *_Nonnull message, size_t capacity);
/// A context that `verifies` servers by the system's authorities, or else leaves that to its caller.
struct ctls_context *_Nullable ctls_client_context(bool verifies, char *_Nonnull message, size_t capacity);
/// Gives the Unix seconds between which the server's certificate is valid.
void ctls_context_validity(struct ctls_context *_Nonnull tls, int64_t *_Nonnull start, int64_t *_Nonnull end);
/// True when `host`, a name or an address, is among the alternative names of the server's certificate.
bool ctls_context_is_for(struct ctls_context *_Nonnull tls, const char *_Nonnull host);
/// Gives up the caller's reference. Sessions have their own.
void ctls_context_close(struct ctls_context *_Nonnull tls);

struct ctls_session;

/// Takes encrypted bytes for the peer.
typedef void (*ctls_output)(void *_Nonnull owner, const void *_Nonnull bytes, size_t count);

/// A client's session with `host`, which `is_name` or an address; a server's without one. NULL when there is no memory.
struct ctls_session *_Nullable ctls_session_open(struct ctls_context *_Nonnull context, const char *_Nullable host,
                                                 bool is_name, ctls_output _Nonnull output, void *_Nonnull owner);
/// Sets the encrypted bytes that the next reads consume. They must stay valid until a read returns no bytes.
void ctls_session_set_input(struct ctls_session *_Nonnull session, const void *_Nullable bytes, size_t count);

enum { CTLS_NEEDS_INPUT = 0, CTLS_END = -1, CTLS_UNTRUSTED = -2, CTLS_FAILED = -3 };

/// Goes on with the handshake, or decrypts into `buffer`. Returns a number of bytes, or one of the constants above.
int ctls_session_read(struct ctls_session *_Nonnull session, void *_Nonnull buffer, int capacity);
/// Why this thread's last read has failed.
const char *_Nonnull ctls_failure_reason(void);
/// Encrypts all of `bytes`, after the handshake.
bool ctls_session_write(struct ctls_session *_Nonnull session, const void *_Nonnull bytes, int count);
bool ctls_session_is_established(const struct ctls_session *_Nonnull session);
/// Puts the SHA-256 of the peer's public key (SubjectPublicKeyInfo, DER) in the 32 bytes of `pin`.
bool ctls_session_peer_pin(const struct ctls_session *_Nonnull session, uint8_t *_Nonnull pin);
/// Writes a close_notify alert.
void ctls_session_shut_down(struct ctls_session *_Nonnull session);
void ctls_session_close(struct ctls_session *_Nullable session);
