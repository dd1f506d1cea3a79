// libcurl, loaded on first use: one blocking HTTP request at a time, on connections that are kept open.
#pragma once

#include <stddef.h>

struct ccurl;

/// How a client authenticates servers and itself. Each text is empty where it is not wanted.
struct ccurl_tls {
    /// PEM file of the authorities, instead of the system's.
    const char *_Nonnull authorities;
    /// PEM files of the client's certificate and its key.
    const char *_Nonnull certificate;
    const char *_Nonnull key;
    /// "sha256//" and the server's public-key hash in base64. It replaces the authorities.
    const char *_Nonnull pin;
};

/// Takes a piece of a response; returns 0 to end the request.
typedef int (*ccurl_receiver)(void *_Nonnull owner, const char *_Nonnull bytes, size_t count);

/// A client; NULL, with the reason in `message`, when the library cannot be loaded.
struct ccurl *_Nullable ccurl_open(struct ccurl_tls tls, char *_Nonnull message, size_t capacity);

/// Posts the JSON `body` to `url`, or gets `url` when `body` is NULL. `header` is one more header line, or NULL.
/// Returns the HTTP status, or -1.
int ccurl_request(struct ccurl *_Nonnull client, const char *_Nonnull url, const char *_Nullable body,
                  const char *_Nullable header, long timeout_milliseconds, ccurl_receiver _Nonnull receiver,
                  void *_Nonnull owner);

/// Why the last request returned -1.
const char *_Nonnull ccurl_error(const struct ccurl *_Nonnull client);

void ccurl_close(struct ccurl *_Nonnull client);
