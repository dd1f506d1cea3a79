#include "library.h"

#include <cloader.h>

#if HTTP_PARSER_VERSION_MAJOR != 2 || HTTP_PARSER_VERSION_MINOR != 9 || OPENSSL_VERSION_MAJOR != 3
#error "the soname of this version of http-parser or OpenSSL is not known: add it here"
#endif

struct chttp_functions chttp_lib;

/// The program may exit while a server's thread runs, so OpenSSL must not clean up at exit.
static int start_openssl(void) { return chttp_lib.OPENSSL_init_ssl(OPENSSL_INIT_NO_ATEXIT, NULL) == 1 ? 0 : -1; }

#define SYMBOL(name) {#name, &chttp_lib.name},
static const struct cloader_symbol parser_symbols[] = {PARSER_FUNCTIONS(SYMBOL) {0}};
static const struct cloader_symbol wslay_symbols[] = {WSLAY_FUNCTIONS(SYMBOL) {0}};
static const struct cloader_symbol openssl_symbols[] = {OPENSSL_FUNCTIONS(SYMBOL) {0}};

#define LIBRARY(name, debian) \
    .soname = name, .subject = "HTTP needs " name ", which", .package = "Debian's " debian " package"
static struct cloader_library libraries[] = {
    {LIBRARY("libhttp_parser.so.2.9", "libhttp-parser2.9"), .symbols = parser_symbols},
    {LIBRARY("libwslay.so.1", "libwslay1"), .symbols = wslay_symbols},
    {LIBRARY("libssl.so.3", "libssl3"), .symbols = openssl_symbols, .start = start_openssl},
};

int chttp_load(char *message, size_t capacity) {
    for (size_t index = 0; index < sizeof libraries / sizeof *libraries; index++) {
        if (cloader_load(&libraries[index], message, capacity) != 0) return -1;
    }
    return 0;
}
