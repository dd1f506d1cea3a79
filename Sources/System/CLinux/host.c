#define _GNU_SOURCE
#include "clinux_host.h"

#include <errno.h>
#include <linux/filter.h>
#include <linux/if_ether.h>
#include <linux/if_packet.h>
#include <linux/netlink.h>
#include <linux/rtnetlink.h>
#include <net/if.h>
#include <netinet/in.h>
#include <string.h>
#include <sys/ioctl.h>
#include <sys/socket.h>

// Closes `descriptor` and gives `result`, or the negative errno where that is negative.
static int close_with(int descriptor, int result) {
    if (result < 0) result = -errno;
    clinux_close(descriptor);
    return result;
}

static void add_attribute(struct nlmsghdr *message, unsigned short type, const void *data, size_t byte_count) {
    struct rtattr *attribute = (struct rtattr *)((uint8_t *)message + NLMSG_ALIGN(message->nlmsg_len));
    attribute->rta_type = type;
    attribute->rta_len = (unsigned short)RTA_LENGTH(byte_count);
    memcpy(RTA_DATA(attribute), data, byte_count);
    message->nlmsg_len = NLMSG_ALIGN(message->nlmsg_len) + RTA_SPACE(byte_count);
}

static uint32_t mtu_in(struct rtattr *metrics) {
    int rest = (int)RTA_PAYLOAD(metrics);
    for (struct rtattr *metric = RTA_DATA(metrics); RTA_OK(metric, rest); metric = RTA_NEXT(metric, rest)) {
        if (metric->rta_type == RTAX_MTU) return *(uint32_t *)RTA_DATA(metric);
    }
    return 0;
}

static void read_route(struct nlmsghdr *message, struct clinux_route_entry *route) {
    struct rtmsg *head = NLMSG_DATA(message);
    *route = (struct clinux_route_entry){.is_local = head->rtm_type == RTN_LOCAL};
    int rest = (int)RTM_PAYLOAD(message);
    for (struct rtattr *field = RTM_RTA(head); RTA_OK(field, rest); field = RTA_NEXT(field, rest)) {
        switch (field->rta_type) {
            case RTA_OIF: route->interface_index = *(uint32_t *)RTA_DATA(field); break;
            case RTA_GATEWAY: route->gateway = clinux_address_make(head->rtm_family, RTA_DATA(field), 0, 0); break;
            case RTA_METRICS: route->mtu = mtu_in(field); break;
        }
    }
}

int clinux_route_lookup(
    const struct clinux_address *destination, uint32_t interface_index, struct clinux_route_entry *route) {
    union {
        struct nlmsghdr head;
        uint8_t bytes[4096];
    } message = {.bytes = {0}};
    message.head.nlmsg_len = NLMSG_LENGTH(sizeof(struct rtmsg));
    message.head.nlmsg_type = RTM_GETROUTE;
    message.head.nlmsg_flags = NLM_F_REQUEST;
    struct rtmsg *request = NLMSG_DATA(&message.head);
    request->rtm_family = (unsigned char)clinux_address_family(destination);
    request->rtm_dst_len = request->rtm_family == AF_INET ? 32 : 128;
    add_attribute(&message.head, RTA_DST, clinux_address_ip(destination), request->rtm_dst_len / 8);
    if (interface_index) {
        // Without this flag the kernel takes a destination that has no route for a neighbour on that interface.
        request->rtm_flags = RTM_F_FIB_MATCH;
        add_attribute(&message.head, RTA_OIF, &interface_index, sizeof interface_index);
    }
    int descriptor = socket(AF_NETLINK, SOCK_RAW | SOCK_NONBLOCK | SOCK_CLOEXEC, NETLINK_ROUTE);
    if (descriptor < 0) return -errno;
    // The kernel has answered when the request returns.
    if (send(descriptor, &message, message.head.nlmsg_len, 0) < 0) return close_with(descriptor, -1);
    int count = close_with(descriptor, (int)recv(descriptor, &message, sizeof message, 0));
    if (count < 0) return count;
    if (!NLMSG_OK(&message.head, count)) return -EIO;
    if (message.head.nlmsg_type == NLMSG_ERROR) return ((struct nlmsgerr *)NLMSG_DATA(&message.head))->error;
    read_route(&message.head, route);
    return 0;
}

int clinux_interface_mtu(const char *name) {
    struct ifreq request = {0};
    strncpy(request.ifr_name, name, sizeof request.ifr_name - 1);
    int descriptor = clinux_udp_socket(AF_INET);
    if (descriptor < 0) return descriptor;
    int result = close_with(descriptor, ioctl(descriptor, SIOCGIFMTU, &request));
    return result < 0 ? result : request.ifr_mtu;
}

int clinux_capture_open(int family, const uint8_t *ip) {
    int is_v4 = family == AF_INET;
    // The filter compares the last four bytes of the destination; the reader compares all.
    uint32_t last = 0;
    if (ip) memcpy(&last, ip + (is_v4 ? 0 : 12), sizeof last);
    struct sock_filter steps[] = {
        BPF_STMT(BPF_LD | BPF_B | BPF_ABS, is_v4 ? 9 : 6),
        // MLD follows a hop-by-hop header (RFC 3810 §5).
        BPF_JUMP(BPF_JMP | BPF_JEQ | BPF_K, is_v4 ? IPPROTO_IGMP : IPPROTO_HOPOPTS, 2, 0),
        BPF_STMT(BPF_LD | BPF_W | BPF_ABS, is_v4 ? 16 : 36),
        BPF_JUMP(BPF_JMP | BPF_JEQ | BPF_K, ntohl(last), 0, ip ? 1 : 0),
        BPF_STMT(BPF_RET | BPF_K, 256),
        BPF_STMT(BPF_RET | BPF_K, 0),
    };
    struct sock_fprog filter = {.len = sizeof steps / sizeof *steps, .filter = steps};
    // Nothing arrives before the socket is bound to a protocol, so nothing escapes the filter.
    int descriptor = socket(AF_PACKET, SOCK_DGRAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0);
    if (descriptor < 0) return -errno;
    struct sockaddr_ll all = {.sll_family = AF_PACKET, .sll_protocol = htons(is_v4 ? ETH_P_IP : ETH_P_IPV6)};
    if (setsockopt(descriptor, SOL_SOCKET, SO_ATTACH_FILTER, &filter, sizeof filter) < 0
        || bind(descriptor, (struct sockaddr *)&all, sizeof all) < 0)
        return close_with(descriptor, -1);
    return descriptor;
}

int clinux_capture_read(int descriptor, uint8_t *bytes, size_t capacity, uint32_t *interface_index) {
    struct sockaddr_ll from = {0};
    socklen_t length = sizeof from;
    ssize_t count = recvfrom(descriptor, bytes, capacity, MSG_DONTWAIT, (struct sockaddr *)&from, &length);
    if (count < 0) return -errno;
    *interface_index = (uint32_t)from.sll_ifindex;
    return from.sll_pkttype == PACKET_OTHERHOST ? 0 : (int)count;
}
