#define _GNU_SOURCE
#include "clinux_process.h"

#include <errno.h>
#include <fcntl.h>
#include <malloc.h>
#include <pthread.h>
#include <sched.h>
#include <sys/prctl.h>
#include <sys/random.h>
#include <sys/socket.h>
#include <unistd.h>

int clinux_pipe(int ends[2]) { return pipe2(ends, O_CLOEXEC) == 0 ? 0 : -errno; }

int clinux_set_nonblocking(int descriptor, int on) {
    int flags = fcntl(descriptor, F_GETFL);
    if (flags < 0) return -errno;
    flags = on ? flags | O_NONBLOCK : flags & ~O_NONBLOCK;
    return fcntl(descriptor, F_SETFL, flags) == 0 ? 0 : -errno;
}

int clinux_random(uint64_t *value) {
    return getrandom(value, sizeof *value, 0) == sizeof *value ? 0 : -errno;
}

size_t clinux_heap_byte_count(void) {
    struct mallinfo2 heap = mallinfo2();
    return heap.uordblks + heap.hblkhd;
}

int clinux_affinity_count(void) {
    // The kernel refuses a set with fewer bits than the machine could have processors, and supports up to 8,192.
    cpu_set_t sets[8192 / CPU_SETSIZE];
    if (sched_getaffinity(getpid(), sizeof sets, sets) != 0) return (int)sysconf(_SC_NPROCESSORS_ONLN);
    return CPU_COUNT_S(sizeof sets, sets);
}

void clinux_prepare_service(void) {
    // A huge page would make 2 MB of each packet pool resident with its first packet.
    prctl(PR_SET_THP_DISABLE, 1, 0, 0, 0);
    // A fixed threshold keeps pools and rings in mappings of their own, which go back to the system when a channel stops.
    mallopt(M_MMAP_THRESHOLD, 512 * 1024);
}

int clinux_thread_id(void) { return gettid(); }

int clinux_unix_accept(int listener) { return accept4(listener, NULL, NULL, SOCK_NONBLOCK | SOCK_CLOEXEC); }

int64_t clinux_peer_user(int descriptor) {
    struct ucred peer;
    if (getsockopt(descriptor, SOL_SOCKET, SO_PEERCRED, &peer, &(socklen_t){sizeof peer}) != 0) return -errno;
    return peer.uid;
}

int clinux_name_this_thread(const char *name) {
    char shown[16] = {0};
    for (size_t i = 0; i < sizeof shown - 1 && name[i]; i++) shown[i] = name[i];
    return -pthread_setname_np(pthread_self(), shown);
}
