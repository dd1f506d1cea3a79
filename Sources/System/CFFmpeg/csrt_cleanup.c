#define _GNU_SOURCE

#include <dlfcn.h>
#include <srt/srt.h>

// FFmpeg calls srt_startup and srt_cleanup for each connection. libsrt 1.5.4, which Debian 13 has, counts only the first
// srt_startup. So the end of any connection would close all SRT sockets of the process, and can deadlock.
//
// The executable exports this function (see Package.swift), so FFmpeg calls it in place of libsrt's. It leaves that
// version running until its destructor stops it at exit.
int srt_cleanup(void) {
    uint32_t (*version)(void);
    int (*cleanup)(void);
    *(void **)&version = dlsym(RTLD_NEXT, "srt_getversion");
    *(void **)&cleanup = dlsym(RTLD_NEXT, "srt_cleanup");
    if (version == NULL || cleanup == NULL || version() == SRT_MAKE_VERSION(1, 5, 4)) return 0;
    return cleanup();
}
