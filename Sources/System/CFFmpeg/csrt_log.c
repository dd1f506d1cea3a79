#define _GNU_SOURCE
#include "csrt_log.h"

#include <dlfcn.h>
#include <stddef.h>
#include <sys/prctl.h>

void csrt_set_log_handler(csrt_log_handler handler) {
    // libsrt has one file name for each TLS library. libavformat is loaded with RTLD_GLOBAL, so this finds its one.
    void (*set_handler)(void *, csrt_log_handler);
    *(void **)&set_handler = dlsym(RTLD_DEFAULT, "srt_setloghandler");
    if (set_handler != NULL) set_handler(NULL, handler);
}

long csrt_timer_slack(void) { return prctl(PR_GET_TIMERSLACK, 0, 0, 0, 0); }
