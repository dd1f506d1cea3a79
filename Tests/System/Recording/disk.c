// A disk that fails, for LD_PRELOAD. It acts on the files below $DISK_ROOT.
//
// DISK_JOURNAL  gets a line for each operation, from which power_cut.py knows what was not synced
// DISK_STOP_AT  the process is killed before the operation of this number
// DISK_TRASH    keeps what is deleted, since a power cut may bring it back
// DISK_STALL    operations wait while this file exists
// DISK_SPACE    the disk is full after so many bytes
#define _GNU_SOURCE
#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <pthread.h>
#include <signal.h>
#include <stdarg.h>
#include <stdbool.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <unistd.h>

static pthread_mutex_t mutex = PTHREAD_MUTEX_INITIALIZER;
static long count, written;

// True if `path` is on this disk. The operation on it may then begin, and must call `end`.
static bool begin(const char *path) {
    const char *root = getenv("DISK_ROOT");
    const char *stall = getenv("DISK_STALL");
    const char *stop = getenv("DISK_STOP_AT");
    if (root == NULL || strncmp(path, root, strlen(root)) != 0) return false;
    for (int round = 0; stall != NULL && round < 6000 && access(stall, F_OK) == 0; round++) usleep(10000);
    pthread_mutex_lock(&mutex);
    if (stop != NULL && ++count == atol(stop)) kill(getpid(), SIGKILL);
    return true;
}

static long end(long result, const char *name, const char *path, long first, long second) {
    const char *journal = getenv("DISK_JOURNAL");
    if (journal != NULL && result >= 0) {
        char line[PATH_MAX + 64];
        int length = snprintf(line, sizeof line, "%s %ld %ld %s\n", name, first, second, path);
        long descriptor = syscall(SYS_openat, AT_FDCWD, journal, O_WRONLY | O_APPEND | O_CREAT, 0600);
        syscall(SYS_write, descriptor, line, length);
        close((int)descriptor);
    }
    pthread_mutex_unlock(&mutex);
    return result;
}

static const char *path_of(int descriptor, char *path) {
    char link[32];
    snprintf(link, sizeof link, "/proc/self/fd/%d", descriptor);
    ssize_t length = readlink(link, path, PATH_MAX - 1);
    path[length < 0 ? 0 : length] = 0;
    return path;
}

int open(const char *path, int flags, ...) {
    va_list arguments;
    va_start(arguments, flags);
    int mode = flags & (O_CREAT | O_TMPFILE) ? va_arg(arguments, int) : 0;
    va_end(arguments);
    bool is_own = flags & O_CREAT && begin(path);
    long result = syscall(SYS_openat, AT_FDCWD, path, flags, mode);
    return (int)(is_own ? end(result, "create", path, 0, 0) : result);
}

ssize_t write(int descriptor, const void *bytes, size_t length) {
    char path[PATH_MAX];
    bool is_own = begin(path_of(descriptor, path));
    const char *space = is_own ? getenv("DISK_SPACE") : NULL;
    if (space != NULL && length > 0 && written == atol(space)) {
        end(-1, "write", path, 0, 0);
        errno = ENOSPC;
        return -1;
    }
    if (space != NULL && (long)length > atol(space) - written) length = (size_t)(atol(space) - written);
    long result = syscall(SYS_write, descriptor, bytes, length);
    if (!is_own) return result;
    if (result > 0) written += result;
    long position = lseek(descriptor, 0, SEEK_CUR);
    return end(result, "write", path, position - result, position);
}

int fsync(int descriptor) {
    char path[PATH_MAX];
    return begin(path_of(descriptor, path)) ? (int)end(0, "sync", path, 0, 0) : 0;
}

int mkdir(const char *path, mode_t mode) {
    bool is_own = begin(path);
    long result = syscall(SYS_mkdirat, AT_FDCWD, path, mode);
    return (int)(is_own ? end(result, "create", path, 0, 0) : result);
}

int unlink(const char *path) {
    if (!begin(path)) return (int)syscall(SYS_unlinkat, AT_FDCWD, path, 0);
    char kept[PATH_MAX];
    snprintf(kept, sizeof kept, "%s/%ld", getenv("DISK_TRASH") != NULL ? getenv("DISK_TRASH") : "", count);
    if (getenv("DISK_TRASH") != NULL) link(path, kept);
    return (int)end(syscall(SYS_unlinkat, AT_FDCWD, path, 0), "delete", path, count, 0);
}

int setxattr(const char *path, const char *name, const void *value, size_t length, int flags) {
    bool is_own = begin(path);
    long result = syscall(SYS_setxattr, path, name, value, length, flags);
    return (int)(is_own ? end(result, "mark", path, 0, 0) : result);
}
