#define _GNU_SOURCE
#include "library.h"

#include <cloader.h>

// The library's name has a number of its own, which its headers do not tell.
#if LWS_LIBRARY_VERSION_MAJOR == 4 && LWS_LIBRARY_VERSION_MINOR == 0
#define SONAME "libwebsockets.so.16"
#elif LWS_LIBRARY_VERSION_MAJOR == 4 && LWS_LIBRARY_VERSION_MINOR == 1
#define SONAME "libwebsockets.so.17"
#elif LWS_LIBRARY_VERSION_MAJOR == 4 && LWS_LIBRARY_VERSION_MINOR == 2
#define SONAME "libwebsockets.so.18"
#elif LWS_LIBRARY_VERSION_MAJOR == 4 && LWS_LIBRARY_VERSION_MINOR == 3
#define SONAME "libwebsockets.so.19"
#elif LWS_LIBRARY_VERSION_MAJOR == 4 && LWS_LIBRARY_VERSION_MINOR == 4
#define SONAME "libwebsockets.so.20"
#elif LWS_LIBRARY_VERSION_MAJOR == 4 && LWS_LIBRARY_VERSION_MINOR == 5
#define SONAME "libwebsockets.so.21"
#else
#error "the soname of this version of libwebsockets is not known: add it here"
#endif

static struct cws_functions functions;

static int start(void) {
    functions.lws_set_log_level(0, NULL);
    return 0;
}

#define SYMBOL(name) {#name, &functions.name},
static const struct cloader_symbol symbols[] = {CWS_FUNCTIONS(SYMBOL) {0}};
static struct cloader_library library = {
    .soname = SONAME, .symbols = symbols, .subject = "the control channel needs " SONAME ", which",
    .package = "the libwebsockets package that has it", .start = start};

const struct cws_functions *cws_load(char *message, size_t capacity) {
    return cloader_load(&library, message, capacity) == 0 ? &functions : NULL;
}
