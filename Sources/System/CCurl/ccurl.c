#include "ccurl.h"

#define CURL_DISABLE_TYPECHECK
#include <curl/curl.h>
#include <cloader.h>
#include <stdio.h>
#include <stdlib.h>

#define FUNCTIONS(F) \
    F(curl_easy_cleanup) \
    F(curl_easy_getinfo) \
    F(curl_easy_init) \
    F(curl_easy_perform) \
    F(curl_easy_setopt) \
    F(curl_easy_strerror) \
    F(curl_global_init) \
    F(curl_slist_append) \
    F(curl_slist_free_all)

#define FIELD(name) __typeof__(name) *name;
static struct {
    FUNCTIONS(FIELD)
} library;

struct ccurl {
    CURL *handle;
    ccurl_receiver receiver;
    void *owner;
    char error[CURL_ERROR_SIZE];
};

static int start(void) { return library.curl_global_init(CURL_GLOBAL_DEFAULT) == CURLE_OK ? 0 : -1; }

#define SYMBOL(name) {#name, &library.name},
static const struct cloader_symbol symbols[] = {FUNCTIONS(SYMBOL) {0}};
static struct cloader_library libcurl = {.soname = "libcurl.so.4", .symbols = symbols, .start = start};

static size_t receive(char *bytes, size_t size, size_t count, void *owner) {
    struct ccurl *client = owner;
    return client->receiver(client->owner, bytes, size * count) ? size * count : 0;
}

// The parentheses keep curl.h's macro of the same name away.
#define SET(option, value) (library.curl_easy_setopt)(client->handle, option, value)

struct ccurl *ccurl_open(struct ccurl_tls tls, char *message, size_t capacity) {
    if (cloader_load(&libcurl, message, capacity) != 0) return NULL;
    struct ccurl *client = calloc(1, sizeof *client);
    if (client != NULL) client->handle = library.curl_easy_init();
    if (client == NULL || client->handle == NULL) {
        snprintf(message, capacity, "there is no memory");
        free(client);
        return NULL;
    }
    SET(CURLOPT_NOSIGNAL, 1L);
    // Like the control connections, these ignore the environment's proxy.
    SET(CURLOPT_PROXY, "");
    // etcd serves its JSON gateway over HTTP/1.1 only; HTTP/2 is for gRPC.
    SET(CURLOPT_HTTP_VERSION, (long)CURL_HTTP_VERSION_1_1);
    SET(CURLOPT_MAXCONNECTS, 64L);
    SET(CURLOPT_ERRORBUFFER, client->error);
    SET(CURLOPT_WRITEFUNCTION, receive);
    SET(CURLOPT_WRITEDATA, client);
    const char *authorities = tls.authorities[0] != 0 ? tls.authorities : cloader_authorities();
    if (authorities != NULL) {
        SET(CURLOPT_CAINFO, authorities);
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

int ccurl_request(struct ccurl *client, const char *url, const char *body, const char *header,
                  long timeout_milliseconds, ccurl_receiver receiver, void *owner) {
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
    struct curl_slist *headers = library.curl_slist_append(NULL, "Content-Type: application/json");
    if (headers != NULL && header != NULL) library.curl_slist_append(headers, header);
    SET(CURLOPT_HTTPHEADER, headers);
    CURLcode code = library.curl_easy_perform(client->handle);
    SET(CURLOPT_HTTPHEADER, NULL);
    library.curl_slist_free_all(headers);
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
