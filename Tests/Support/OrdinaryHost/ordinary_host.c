// A preloaded library that gives programs the limits of an ordinary host; see scripts/ordinary-host.
// The limits of socket buffers and the choice of congestion controls belong to the whole machine, so no namespace can
// have its own.
#define _GNU_SOURCE
#include <errno.h>
#include <linux/capability.h>
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <stdbool.h>
#include <stdlib.h>
#include <string.h>
#include <sys/resource.h>
#include <sys/socket.h>
#include <sys/syscall.h>
#include <unistd.h>

/// The defaults of net.core.rmem_max and wmem_max, and of the soft limit of open files.
enum { BUFFER_LIMIT = 212992, FILE_LIMIT = 1024 };

static bool is_active;
static bool limits_buffers;
static bool has_dropped_capabilities;

/// True if the test has said that it needs `tuning`.
static bool is_tuned(const char *tuning) {
    const char *tunings = getenv("FRESHET_TUNED");
    return tunings != NULL && strstr(tunings, tuning) != NULL;
}

/// Makes `effective` the calling thread's effective capabilities. Of the permitted ones, only CAP_NET_ADMIN stays.
static void set_capabilities(unsigned effective) {
    struct __user_cap_header_struct header = {_LINUX_CAPABILITY_VERSION_3, 0};
    struct __user_cap_data_struct sets[_LINUX_CAPABILITY_U32S_3];
    if (syscall(SYS_capget, &header, sets) != 0) abort();
    unsigned permitted = sets[0].permitted & CAP_TO_MASK(CAP_NET_ADMIN);
    memset(sets, 0, sizeof sets);
    sets[0].permitted = permitted;
    sets[0].effective = effective & permitted;
    if (syscall(SYS_capset, &header, sets) != 0) abort();
}

__attribute__((constructor)) static void start(int count, char **arguments) {
    bool is_freshet = strncmp(program_invocation_short_name, "freshet", strlen("freshet")) == 0
        && strchr(program_invocation_short_name, '.') == NULL;
    // The emulator stands for the network, and is no program on a host.
    if (is_freshet && count > 1 && strcmp(arguments[1], "emulate") == 0) return;
    is_active = true;
    limits_buffers = !is_tuned("buffers");
    // Other programs keep their privileges and files, since they build the networks and play whole audiences.
    if (!is_freshet) return;
    struct rlimit files;
    if (getrlimit(RLIMIT_NOFILE, &files) != 0) abort();
    if (files.rlim_cur > FILE_LIMIT) files.rlim_cur = FILE_LIMIT;
    if (setrlimit(RLIMIT_NOFILE, &files) != 0) abort();
    has_dropped_capabilities = !is_tuned("capabilities");
    if (has_dropped_capabilities) set_capabilities(0);
}

int setsockopt(int descriptor, int level, int name, const void *value, socklen_t size) {
    static const int limit = BUFFER_LIMIT;
    if (limits_buffers && level == SOL_SOCKET) {
        if (name == SO_RCVBUFFORCE || name == SO_SNDBUFFORCE) {
            errno = EPERM;
            return -1;
        }
        // The kernel reads the size as unsigned.
        bool is_size = (name == SO_RCVBUF || name == SO_SNDBUF) && value != NULL && size >= sizeof limit;
        if (is_size && *(const unsigned *)value > BUFFER_LIMIT) value = &limit;
    }
    return (int)syscall(SYS_setsockopt, descriptor, level, name, value, size);
}

static bool choose_congestion_control(int descriptor, const char *name) {
    return setsockopt(descriptor, IPPROTO_TCP, TCP_CONGESTION, name, (socklen_t)strlen(name)) == 0;
}

/// Where CUBIC is not the machine's default, choosing it may need CAP_NET_ADMIN. A process that cannot have that gets
/// Reno, which is always allowed and takes loss no better. An accepted socket inherits the choice.
static void use_cubic(int descriptor) {
    if (choose_congestion_control(descriptor, "cubic")) return;
    if (has_dropped_capabilities) set_capabilities(CAP_TO_MASK(CAP_NET_ADMIN));
    if (!choose_congestion_control(descriptor, "cubic")) choose_congestion_control(descriptor, "reno");
    if (has_dropped_capabilities) set_capabilities(0);
}

int socket(int domain, int type, int protocol) {
    int descriptor = (int)syscall(SYS_socket, domain, type, protocol);
    bool is_tcp = (domain == AF_INET || domain == AF_INET6) && (type & ~(SOCK_NONBLOCK | SOCK_CLOEXEC)) == SOCK_STREAM;
    if (descriptor >= 0 && is_tcp && is_active) use_cubic(descriptor);
    return descriptor;
}
