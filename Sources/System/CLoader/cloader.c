#include "cloader.h"

#include <dlfcn.h>
#include <pthread.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

static pthread_mutex_t mutex = PTHREAD_MUTEX_INITIALIZER;

/// Opens the library under either name, and says which. The message of a failure has the reason for the first name.
static void *open_library(const struct cloader_library *library, const char **soname, char *message, size_t capacity) {
    int flags = RTLD_NOW | (library->is_global ? RTLD_GLOBAL : RTLD_LOCAL);
    *soname = library->soname;
    void *handle = dlopen(*soname, flags);
    if (handle != NULL) return handle;
    if (library->subject == NULL) {
        snprintf(message, capacity, "%s", dlerror());
    } else {
        snprintf(message, capacity, "%s cannot be loaded (%s); install %s", library->subject, dlerror(),
                 library->package);
    }
    *soname = library->other_soname;
    return *soname == NULL ? NULL : dlopen(*soname, flags);
}

static int load(const struct cloader_library *library, char *message, size_t capacity) {
    const char *soname;
    void *handle = open_library(library, &soname, message, capacity);
    if (handle == NULL) return -1;
    for (const struct cloader_symbol *symbol = library->symbols; symbol->name != NULL; symbol++) {
        void *address = dlsym(handle, symbol->name);
        if (address == NULL) {
            snprintf(message, capacity, "%s lacks %s; install the version that this program was built with",
                     soname, symbol->name);
            return -1;
        }
        memcpy(symbol->pointer, &address, sizeof address);
    }
    if (library->start != NULL && library->start() != 0) {
        snprintf(message, capacity, "%s does not start; install the version that this program was built with", soname);
        return -1;
    }
    return 0;
}

const char *cloader_authorities(void) {
    static const char *const paths[] = {
        "/etc/ssl/certs/ca-certificates.crt", "/etc/pki/ca-trust/extracted/pem/tls-ca-bundle.pem",
        "/etc/ssl/ca-bundle.pem", "/etc/ssl/cert.pem", NULL};
    if (access("/etc/debian_version", F_OK) == 0) return NULL;
    const char *const *path = paths;
    while (*path != NULL && access(*path, R_OK) != 0) path++;
    return *path;
}

int cloader_load(struct cloader_library *library, char *message, size_t capacity) {
    if (library->is_loaded) return 0;
    pthread_mutex_lock(&mutex);
    int status = library->is_loaded ? 0 : load(library, message, capacity);
    if (status == 0) library->is_loaded = 1;
    pthread_mutex_unlock(&mutex);
    return status;
}
