// Loads the HTTP parser, wslay, and libcrypto for the hash of a WebSocket's handshake.
#include "chttp.h"
#include "parser.h"

#include <openssl/evp.h>
#include <openssl/sha.h>
#include <stdio.h>

static struct chttp_wslay wslay;
static __typeof__(OPENSSL_init_crypto) *init_crypto;
static __typeof__(SHA1) *sha1;
static __typeof__(EVP_EncodeBlock) *encode_base64;

/// The program may exit while a server's threads run, so OpenSSL must not clean up at exit.
static int start_crypto(void) { return init_crypto(OPENSSL_INIT_NO_ATEXIT, NULL) == 1 ? 0 : -1; }

#define SYMBOL(name) {"wslay_event_" #name, &wslay.name},
static const struct cloader_symbol wslay_symbols[] = {CHTTP_WSLAY_FUNCTIONS(SYMBOL) {0}};
static const struct cloader_symbol crypto_symbols[] = {
    {"OPENSSL_init_crypto", &init_crypto}, {"SHA1", &sha1}, {"EVP_EncodeBlock", &encode_base64}, {0}};

#define LIBRARY(name, debian) \
    .soname = name, .subject = "HTTP needs " name ", which", .package = "Debian's " debian " package"
// Debian has changed the soname of wslay's own release, but not its ABI.
static struct cloader_library wslay_library = {
    LIBRARY("libwslay.so.1", "libwslay1"), .other_soname = "libwslay.so.0", .symbols = wslay_symbols};
static struct cloader_library crypto_library = {
    LIBRARY("libcrypto.so.3", "libssl3"), .symbols = crypto_symbols, .start = start_crypto};

int chttp_load(char *message, size_t capacity) {
    struct cloader_library *libraries[] = {&chttp_parser_library, &wslay_library, &crypto_library};
    for (size_t index = 0; index < sizeof libraries / sizeof *libraries; index++) {
        if (cloader_load(libraries[index], message, capacity) != 0) return -1;
    }
    return 0;
}

const struct chttp_wslay *chttp_wslay_functions(void) { return &wslay; }

bool chttp_websocket_accept(const char *key, char *accept) {
    char text[64];
    int count = snprintf(text, sizeof text, "%.24s258EAFA5-E914-47DA-95CA-C5AB0DC85B11", key);
    unsigned char digest[SHA_DIGEST_LENGTH];
    if (sha1((const unsigned char *)text, (size_t)count, digest) == NULL) return false;
    encode_base64((unsigned char *)accept, digest, sizeof digest);
    return true;
}
