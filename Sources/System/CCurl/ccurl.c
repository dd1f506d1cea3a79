#include "ccurl.h"

#define CURL_DISABLE_TYPECHECK
#include <curl/curl.h>
#include <dlfcn.h>
#include <pthread.h>
#include <stdio.h>
#include <stdlib.h>

#define SONAME "libcurl.so.4"
#define FUNCTIONS(F) \
    F(curl_easy_cleanup) \
    F(curl_easy_getinfo) \
    F(curl_easy_init) \
    F(curl_easy_perform) \
    F(curl_easy_setopt) \
    F(curl_easy_strerror) \
    F(curl_global_init) \
    F(curl_slist_append)

#define FIELD(name) __typeof__(name) *name;
static struct {
    FUNCTIONS(FIELD)
} library;

static pthread_once_t is_loaded = PTHREAD_ONCE_INIT;
static char failure[256];
static struct curl_slist *headers;

struct ccurl {
    CURL *handle;
    ccurl_receiver receiver;
    void *owner;
    char error[CURL_ERROR_SIZE];
};

#define LOOK_UP(name) \
    *(void **)&library.name = dlsym(file, #name); \
    if (library.name == NULL) { \
        snprintf(failure, sizeof failure, "%s lacks %s", SONAME, #name); \
        return; \
    }

static void load(void) {
    void *file = dlopen(SONAME, RTLD_NOW | RTLD_LOCAL);
    if (file == NULL) {
        snprintf(failure, sizeof failure, "%s", dlerror());
        return;
    }
    FUNCTIONS(LOOK_UP)
    if (library.curl_global_init(CURL_GLOBAL_DEFAULT) != CURLE_OK) {
        snprintf(failure, sizeof failure, "%s cannot start", SONAME);
        return;
    }
    headers = library.curl_slist_append(NULL, "Content-Type: application/json");
}

static size_t receive(char *bytes, size_t size, size_t count, void *owner) {
    struct ccurl *client = owner;
    return client->receiver(client->owner, bytes, size * count) ? size * count : 0;
}

// The parentheses keep curl.h's macro of the same name away.
#define SET(option, value) (library.curl_easy_setopt)(client->handle, option, value)

struct ccurl *ccurl_open(struct ccurl_tls tls, char *message, size_t capacity) {
    pthread_once(&is_loaded, load);
    struct ccurl *client = failure[0] == 0 ? calloc(1, sizeof *client) : NULL;
    if (client != NULL) client->handle = library.curl_easy_init();
    if (client == NULL || client->handle == NULL) {
        snprintf(message, capacity, "%s", failure[0] != 0 ? failure : "there is no memory");
        free(client);
        return NULL;
    }
    SET(CURLOPT_NOSIGNAL, 1L);
    // Like the control connections, these ignore the environment's proxy.
    SET(CURLOPT_PROXY, "");
    // etcd serves its JSON gateway over HTTP/1.1 only; HTTP/2 is for gRPC.
    SET(CURLOPT_HTTP_VERSION, (long)CURL_HTTP_VERSION_1_1);
    SET(CURLOPT_MAXCONNECTS, 64L);
    SET(CURLOPT_HTTPHEADER, headers);
    SET(CURLOPT_ERRORBUFFER, client->error);
    SET(CURLOPT_WRITEFUNCTION, receive);
    SET(CURLOPT_WRITEDATA, client);
    if (tls.authorities[0] != 0) {
        SET(CURLOPT_CAINFO, tls.authorities);
        SET(CURLOPT_CAPATH, NULL);
    }
    if (tls.certificate[0] != 0) SET(CURLOPT_SSLCERT, tls.certificate);
    if (tls.key[0] != 0) SET(CURLOPT_SSLKEY, tls.key);
    if (tls.pin[0] != 0) {
        SET(CURLOPT_PINNEDPUBLICKEY, tls.pin);
        SET(CURLOPT_SSL_VERIFYPEER, 0L);
        SET(CURLOPT_SSL_VERIFYHOST, 0L);
    }
    return client;
}

int ccurl_request(struct ccurl *client, const char *url, const char *body, long timeout_milliseconds,
                  ccurl_receiver receiver, void *owner) {
    client->receiver = receiver;
    client->owner = owner;
    client->error[0] = 0;
    SET(CURLOPT_URL, url);
    SET(CURLOPT_TIMEOUT_MS, timeout_milliseconds);
    if (body != NULL) {
        SET(CURLOPT_COPYPOSTFIELDS, body);
    } else {
        SET(CURLOPT_HTTPGET, 1L);
    }
    CURLcode code = library.curl_easy_perform(client->handle);
    long status = 0;
    if (code == CURLE_OK) code = (library.curl_easy_getinfo)(client->handle, CURLINFO_RESPONSE_CODE, &status);
    if (code == CURLE_OK) return (int)status;
    if (client->error[0] == 0) snprintf(client->error, sizeof client->error, "%s", library.curl_easy_strerror(code));
    return -1;
}

const char *ccurl_error(const struct ccurl *client) { return client->error; }

void ccurl_close(struct ccurl *client) {
    library.curl_easy_cleanup(client->handle);
    free(client);
}
