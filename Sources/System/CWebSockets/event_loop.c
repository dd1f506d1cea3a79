#include "event_loop.h"

#include <cloader.h>
#include <stddef.h>

// libev's own numbers: EVBACKEND_EPOLL, EVFLAG_NOENV, EVRUN_ONCE.
enum { BY_EPOLL = 4, WHATEVER_THE_ENVIRONMENT_SAYS = 0x01000000, ONE_TURN = 2 };

static struct ev_loop *(*make)(unsigned int flags);
static int (*run)(struct ev_loop *loop, int flags);
static void (*destroy)(struct ev_loop *loop);

static const struct cloader_symbol symbols[] = {
    {"ev_loop_new", &make}, {"ev_run", &run}, {"ev_loop_destroy", &destroy}, {0}};
static struct cloader_library libev = {.soname = "libev.so.4", .symbols = symbols};

struct ev_loop *cws_event_loop_open(void) {
    return cloader_load(&libev, NULL, 0) == 0 ? make(BY_EPOLL | WHATEVER_THE_ENVIRONMENT_SAYS) : NULL;
}

void cws_event_loop_turn(struct ev_loop *loop) { run(loop, ONE_TURN); }

void cws_event_loop_close(struct ev_loop *loop) {
    if (loop != NULL) destroy(loop);
}
