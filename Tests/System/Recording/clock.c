// Clocks that a test sets, for LD_PRELOAD.
//
// CLOCK_FILE  has the fields of `struct clocks`, which the test changes while the process runs
// CLOCK_ROOT  the files below it get their times from the clock of a file server
#define _GNU_SOURCE
#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <stdbool.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/syscall.h>
#include <time.h>
#include <unistd.h>

static volatile struct clocks {
    // So many seconds have passed in addition, as in a suspended host. Timers do not count them.
    int64_t skipped;
    // How many seconds the host's wall clock is ahead, and the file server's.
    int64_t host_lead, server_lead;
    // The file server lets nobody choose a file's time.
    int64_t refuses_times;
} *clocks;

__attribute__((constructor)) static void map_clocks(void) {
    int descriptor = open(getenv("CLOCK_FILE"), O_RDONLY);
    clocks = mmap(NULL, sizeof *clocks, PROT_READ, MAP_SHARED, descriptor, 0);
    close(descriptor);
}

int clock_gettime(clockid_t clock, struct timespec *now) {
    int result = (int)syscall(SYS_clock_gettime, clock, now);
    if (clocks != NULL && clock == CLOCK_BOOTTIME) now->tv_sec += clocks->skipped;
    if (clocks != NULL && clock == CLOCK_REALTIME) now->tv_sec += clocks->skipped + clocks->host_lead;
    return result;
}

time_t time(time_t *seconds) {
    struct timespec now;
    clock_gettime(CLOCK_REALTIME, &now);
    if (seconds != NULL) *seconds = now.tv_sec;
    return now.tv_sec;
}

static int touch(int folder, const char *path, int flags) {
    struct timespec times[2];
    syscall(SYS_clock_gettime, CLOCK_REALTIME, times);
    times[0].tv_sec += clocks->skipped + clocks->server_lead;
    times[1] = times[0];
    return (int)syscall(SYS_utimensat, folder, path, times, flags);
}

int utimensat(int folder, const char *path, const struct timespec times[2], int flags) {
    if (times == NULL) return touch(folder, path, flags);
    if (!clocks->refuses_times) return (int)syscall(SYS_utimensat, folder, path, times, flags);
    errno = EPERM;
    return -1;
}

ssize_t write(int descriptor, const void *bytes, size_t length) {
    long result = syscall(SYS_write, descriptor, bytes, length);
    if (result <= 0) return result;
    char link[32], path[PATH_MAX] = "";
    snprintf(link, sizeof link, "/proc/self/fd/%d", descriptor);
    const char *root = getenv("CLOCK_ROOT");
    if (readlink(link, path, PATH_MAX - 1) > 0 && strncmp(path, root, strlen(root)) == 0) touch(descriptor, NULL, 0);
    return result;
}
