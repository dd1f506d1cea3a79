#include "csubtitles.h"

#include <cloader.h>
#include <stdio.h>

static void *(*new_detector)(void);
static void (*delete_detector)(void *detector);
static int (*handle_data)(void *detector, const void *bytes, size_t count);
static void (*data_end)(void *detector);
static const char *(*get_charset)(void *detector);

static const struct cloader_symbol symbols[] = {
    {"uchardet_new", &new_detector},
    {"uchardet_delete", &delete_detector},
    {"uchardet_handle_data", &handle_data},
    {"uchardet_data_end", &data_end},
    {"uchardet_get_charset", &get_charset},
    {0},
};
static struct cloader_library library = {
    .soname = "libuchardet.so.0", .symbols = symbols, .subject = "uchardet", .package = "libuchardet0"};

int cuchardet_guess(const void *bytes, size_t count, char *name, size_t capacity) {
    if (cloader_load(&library, name, capacity) < 0) return -1;
    void *detector = new_detector();
    handle_data(detector, bytes, count);
    data_end(detector);
    snprintf(name, capacity, "%s", get_charset(detector));
    delete_detector(detector);
    return 0;
}
