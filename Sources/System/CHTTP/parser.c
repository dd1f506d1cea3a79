// One interface for llhttp and http-parser. -DCHTTP_WITHOUT_LLHTTP chooses the latter where the system has both.
#include "parser.h"

#include "chttp.h"

#include <stdlib.h>

#define TEXT(word) #word
#define NUMBER(macro) TEXT(macro)
#define VERSION(major, minor) TEXT(major) "." TEXT(minor)

#if __has_include(<llhttp.h>) && !defined(CHTTP_WITHOUT_LLHTTP)
#include <llhttp.h>
#define HAS_LLHTTP 1
#define SONAME "libllhttp.so." VERSION(LLHTTP_VERSION_MAJOR, LLHTTP_VERSION_MINOR)
#define PACKAGE "libllhttp" VERSION(LLHTTP_VERSION_MAJOR, LLHTTP_VERSION_MINOR)
#define FUNCTIONS(F) \
    F(init, llhttp_init) F(execute, llhttp_execute) F(method_name, llhttp_method_name) \
    F(keeps_alive, llhttp_should_keep_alive) F(error_position, llhttp_get_error_pos) F(reason, llhttp_get_error_reason)
typedef llhttp_t parser_state;
typedef llhttp_settings_t parser_settings;
#else
#include <http_parser.h>
#define HAS_LLHTTP 0
#define SONAME "libhttp_parser.so." VERSION(HTTP_PARSER_VERSION_MAJOR, HTTP_PARSER_VERSION_MINOR)
#define PACKAGE "libhttp-parser" VERSION(HTTP_PARSER_VERSION_MAJOR, HTTP_PARSER_VERSION_MINOR)
#define FUNCTIONS(F) \
    F(init, http_parser_init) F(execute, http_parser_execute) F(method_name, http_method_str) \
    F(keeps_alive, http_should_keep_alive) F(pause, http_parser_pause) F(reason, http_errno_description) \
    F(version, http_parser_version)
typedef http_parser parser_state;
typedef http_parser_settings parser_settings;
#endif

#define FIELD(field, name) __typeof__(name) *field;
static struct {
    FUNCTIONS(FIELD)
} lib;

#define SYMBOL(field, name) {#name, &lib.field},
static const struct cloader_symbol symbols[] = {FUNCTIONS(SYMBOL) {0}};

#if !HAS_LLHTTP
/// Red Hat's soname lacks the minor version, with which the ABI changes. So the library is asked for its version.
static int check_version(void) {
    return lib.version() >> 8 == (HTTP_PARSER_VERSION_MAJOR << 8 | HTTP_PARSER_VERSION_MINOR) ? 0 : -1;
}
#endif

struct cloader_library chttp_parser_library = {
    .soname = SONAME, .symbols = symbols, .subject = "HTTP needs " SONAME ", which",
    .package = "Debian's " PACKAGE " package",
#if !HAS_LLHTTP
    .other_soname = "libhttp_parser.so." NUMBER(HTTP_PARSER_VERSION_MAJOR), .start = check_version,
#endif
};

struct chttp_parser {
    parser_state state;
    chttp_visitor visit;
    void *owner;
};

static int report(parser_state *state, enum chttp_part part, const char *bytes, size_t count) {
    struct chttp_parser *parser = state->data;
    return parser->visit(parser->owner, part, bytes, count) ? 0 : -1;
}

static int on_target(parser_state *state, const char *bytes, size_t count) {
    return report(state, chttp_part_target, bytes, count);
}

static int on_name(parser_state *state, const char *bytes, size_t count) {
    return report(state, chttp_part_name, bytes, count);
}

static int on_value(parser_state *state, const char *bytes, size_t count) {
    return report(state, chttp_part_value, bytes, count);
}

static int on_head(parser_state *state) { return report(state, chttp_part_head, NULL, 0); }

static int on_body(parser_state *state, const char *bytes, size_t count) {
    return report(state, chttp_part_body, bytes, count);
}

static int on_end(parser_state *state) {
    report(state, chttp_part_end, NULL, 0);
#if HAS_LLHTTP
    return HPE_PAUSED;
#else
    lib.pause(state, 1);
    return 0;
#endif
}

static const parser_settings settings = {
    .on_url = on_target, .on_header_field = on_name, .on_header_value = on_value, .on_headers_complete = on_head,
    .on_body = on_body, .on_message_complete = on_end};

struct chttp_parser *chttp_parser_open(bool is_response, chttp_visitor visit, void *owner) {
    struct chttp_parser *parser = calloc(1, sizeof *parser);
    if (parser == NULL) return NULL;
#if HAS_LLHTTP
    lib.init(&parser->state, is_response ? HTTP_RESPONSE : HTTP_REQUEST, &settings);
    // As with http-parser, the caller judges the version.
    parser->state.lenient_flags = LENIENT_VERSION;
#else
    lib.init(&parser->state, is_response ? HTTP_RESPONSE : HTTP_REQUEST);
#endif
    parser->state.data = parser;
    parser->visit = visit;
    parser->owner = owner;
    return parser;
}

struct chttp_progress chttp_parser_feed(struct chttp_parser *parser, const void *bytes, size_t count) {
#if HAS_LLHTTP
    llhttp_errno_t error = lib.execute(&parser->state, bytes, count);
    if (error != HPE_OK) count = (size_t)(lib.error_position(&parser->state) - (const char *)bytes);
    const char *reason = lib.reason(&parser->state);
#else
    count = lib.execute(&parser->state, &settings, bytes, count);
    enum http_errno error = HTTP_PARSER_ERRNO(&parser->state);
    const char *reason = lib.reason(error);
#endif
    if (error == HPE_OK || error == HPE_PAUSED) return (struct chttp_progress){.byte_count = count};
    return (struct chttp_progress){count, reason != NULL ? reason : "invalid HTTP", error == HPE_INVALID_METHOD};
}

struct chttp_head chttp_parser_head(const struct chttp_parser *parser) {
    const parser_state *state = &parser->state;
    return (struct chttp_head){
        .method = lib.method_name(state->method),
        .status = state->status_code,
        .major_version = state->http_major,
        .minor_version = state->http_minor,
        // http-parser has all bits set for a missing length.
        .content_length = !HAS_LLHTTP && state->content_length == UINT64_MAX ? 0 : state->content_length,
        .is_chunked = state->flags & F_CHUNKED,
        .is_upgrade = state->upgrade,
        .keeps_alive = lib.keeps_alive(state),
    };
}

void chttp_parser_close(struct chttp_parser *parser) { free(parser); }
