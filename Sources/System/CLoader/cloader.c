#include "cloader.h"

#include <dlfcn.h>
#include <pthread.h>
#include <stdio.h>
#include <string.h>

static pthread_mutex_t mutex = PTHREAD_MUTEX_INITIALIZER;

static int load(const struct cloader_library *library, char *message, size_t capacity) {
    void *handle = dlopen(library->soname, RTLD_NOW | (library->is_global ? RTLD_GLOBAL : RTLD_LOCAL));
    if (handle == NULL) {
        if (library->subject == NULL) {
            snprintf(message, capacity, "%s", dlerror());
        } else {
            snprintf(message, capacity, "%s cannot be loaded (%s); install %s", library->subject, dlerror(),
                     library->package);
        }
        return -1;
    }
    for (const struct cloader_symbol *symbol = library->symbols; symbol->name != NULL; symbol++) {
        void *address = dlsym(handle, symbol->name);
        if (address == NULL) {
            snprintf(message, capacity, "%s lacks %s; install the version that this program was built with",
                     library->soname, symbol->name);
            return -1;
        }
        memcpy(symbol->pointer, &address, sizeof address);
    }
    if (library->start != NULL && library->start() != 0) {
        snprintf(message, capacity, "%s does not start", library->soname);
        return -1;
    }
    return 0;
}

int cloader_load(struct cloader_library *library, char *message, size_t capacity) {
    if (library->is_loaded) return 0;
    pthread_mutex_lock(&mutex);
    int status = library->is_loaded ? 0 : load(library, message, capacity);
    if (status == 0) library->is_loaded = 1;
    pthread_mutex_unlock(&mutex);
    return status;
}
