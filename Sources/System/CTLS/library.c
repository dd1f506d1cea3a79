#include "library.h"

#include <cloader.h>

#if OPENSSL_VERSION_MAJOR != 3
#error "the soname of this version of OpenSSL is not known: add it here"
#endif

struct ctls_functions ctls_lib;

/// The program may exit while a server's threads run, so OpenSSL must not clean up at exit.
static int start(void) { return ctls_lib.OPENSSL_init_ssl(OPENSSL_INIT_NO_ATEXIT, NULL) == 1 ? 0 : -1; }

#define SYMBOL(name) {#name, &ctls_lib.name},
static const struct cloader_symbol symbols[] = {OPENSSL_FUNCTIONS(SYMBOL) {0}};

static struct cloader_library library = {
    .soname = "libssl.so.3", .symbols = symbols, .subject = "TLS needs libssl.so.3, which",
    .package = "Debian's libssl3 package", .start = start};

int ctls_load(char *message, size_t capacity) { return cloader_load(&library, message, capacity); }
