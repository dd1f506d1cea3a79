#define _GNU_SOURCE
#include "clinux_tap.h"

#include <errno.h>
#include <fcntl.h>
#include <linux/if_tun.h>
#include <linux/rtnetlink.h>
#include <net/if.h>
#include <pthread.h>
#include <sched.h>
#include <stdio.h>
#include <sys/ioctl.h>
#include <sys/socket.h>
#include <unistd.h>

// Sets the interface up, with its queue. By netlink, which a user namespace may use: SIOCSIFTXQLEN is the host's root's alone.
static int set_up(const char *name, int queue_frames) {
    struct {
        struct nlmsghdr header;
        struct ifinfomsg link;
        struct rtattr attribute;
        uint32_t queue_frames;
    } request = {
        .header = {.nlmsg_len = sizeof request, .nlmsg_type = RTM_SETLINK, .nlmsg_flags = NLM_F_REQUEST | NLM_F_ACK},
        .link = {.ifi_index = (int)if_nametoindex(name), .ifi_flags = IFF_UP, .ifi_change = IFF_UP},
        .attribute = {.rta_len = RTA_LENGTH(sizeof(uint32_t)), .rta_type = IFLA_TXQLEN},
        .queue_frames = (uint32_t)queue_frames,
    };
    struct {
        struct nlmsghdr header;
        struct nlmsgerr verdict;
    } answer;
    int kernel = socket(AF_NETLINK, SOCK_RAW | SOCK_CLOEXEC, NETLINK_ROUTE);
    if (kernel < 0) return -errno;
    int is_answered = send(kernel, &request, sizeof request, 0) > 0 && recv(kernel, &answer, sizeof answer, 0) > 0;
    int result = is_answered ? answer.verdict.error : -errno;
    close(kernel);
    return result;
}

static int open_device(const char *name, int queue_frames) {
    int device = open("/dev/net/tun", O_RDWR | O_NONBLOCK | O_CLOEXEC);
    if (device < 0) return -errno;
    struct ifreq request = {.ifr_flags = IFF_TAP | IFF_NO_PI};
    snprintf(request.ifr_name, sizeof request.ifr_name, "%s", name);
    int failure = ioctl(device, TUNSETIFF, &request) < 0 ? -errno : set_up(request.ifr_name, queue_frames);
    if (!failure) return device;
    close(device);
    return failure;
}

struct errand {
    const char *name, *network;
    int queue_frames, result;
};

static void *open_there(void *argument) {
    struct errand *errand = argument;
    int there = open(errand->network, O_RDONLY | O_CLOEXEC);
    int is_there = there >= 0 && setns(there, CLONE_NEWNET) == 0;
    errand->result = is_there ? open_device(errand->name, errand->queue_frames) : -errno;
    if (there >= 0) close(there);
    return NULL;
}

int clinux_tap_open(const char *name, const char *network, int queue_frames) {
    if (!network) return open_device(name, queue_frames);
    // A thread that need not come back: from a user namespace there is no way into the host's network.
    struct errand errand = {name, network, queue_frames, 0};
    pthread_t thread;
    int failure = pthread_create(&thread, NULL, open_there, &errand);
    if (failure) return -failure;
    pthread_join(thread, NULL);
    return errand.result;
}

int clinux_frame_read(int descriptor, void *bytes, size_t byte_count) {
    ssize_t count = read(descriptor, bytes, byte_count);
    return count < 0 ? -errno : (int)count;
}

int clinux_frame_write(int descriptor, const void *bytes, size_t byte_count) {
    ssize_t count = write(descriptor, bytes, byte_count);
    return count < 0 ? -errno : (int)count;
}

int clinux_run_first(void) {
    struct sched_param parameters = {.sched_priority = 10};
    return sched_setscheduler(0, SCHED_FIFO, &parameters) < 0 ? -errno : 0;
}
