// Keeps every processor that it may run on from falling asleep, by a loop that gives way to everything else (SCHED_IDLE).
//   awake
// A virtual processor that halts goes back to its host, which hands it out again late and with cold caches. Ends when who
// started it has ended.
//
// A fifth of each millisecond it sleeps all the same: a host that grants two processors' time in all, that of its own threads
// for the machine included, stopped a processor for 100 ms when both never slept; with this rest none was 3 ms late in a minute.
//
// As root it switches the kernel's automatic task groups off meanwhile. With them, and tasks of SCHED_IDLE in a group, Linux
// 6.18 let all that has no niceness wait for up to two minutes, the kernel's own threads for packets (ksoftirqd) too.
#include "common.h"

#include <fcntl.h>
#include <sched.h>

static const char groups[] = "/proc/sys/kernel/sched_autogroup_enabled";

// Writes `state` where `former` is; false when something else is there, or this may not be written.
static int change_groups(char former, char state) {
    char now = 0;
    int fd = open(groups, O_RDWR);
    int changed = fd >= 0 && read(fd, &now, 1) == 1 && now == former && pwrite(fd, &state, 1, 0) == 1;
    if (fd >= 0) close(fd);
    return changed;
}

static void spin(int processor) {
    cpu_set_t own;
    CPU_ZERO(&own);
    CPU_SET(processor, &own);
    if (sched_setaffinity(0, sizeof own, &own)) fail("sched_setaffinity");
    struct sched_param none = {0};
    if (sched_setscheduler(0, SCHED_IDLE, &none)) fail("sched_setscheduler");
    const struct timespec rest = {0, 200000};
    for (;;) {
        const int64_t end = now_ns() + 800000;
        while (now_ns() < end) {
#if defined(__x86_64__)
            __builtin_ia32_pause();
#elif defined(__aarch64__)
            __asm__ volatile("yield");
#endif
        }
        nanosleep(&rest, 0);
    }
}

int main(void) {
    cpu_set_t all;
    sigset_t ends;
    int number;
    sigemptyset(&ends);
    sigaddset(&ends, SIGINT);
    sigaddset(&ends, SIGTERM);
    sigprocmask(SIG_BLOCK, &ends, 0);
    prctl(PR_SET_PDEATHSIG, SIGTERM);
    if (sched_getaffinity(0, sizeof all, &all)) fail("sched_getaffinity");
    int ungrouped = change_groups('1', '0');
    for (int processor = 0; processor < CPU_SETSIZE; processor++) {
        if (!CPU_ISSET(processor, &all)) continue;
        pid_t child = fork();
        if (child < 0) fail("fork");
        if (child) continue;
        prctl(PR_SET_PDEATHSIG, SIGKILL);
        spin(processor);
    }
    sigwait(&ends, &number);
    if (ungrouped) change_groups('0', '1');
    return 0;
}
