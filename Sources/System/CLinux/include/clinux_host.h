// What the kernel knows of this host's routes and interfaces, and what arrives at them before any filter.
#ifndef CLINUX_HOST_H
#define CLINUX_HOST_H

#include "clinux.h"

struct clinux_route_entry {
    uint32_t interface_index;       // 0 for a route with several next hops
    uint32_t mtu;                   // 0: that of the interface
    uint32_t is_local;              // the destination is this host
    struct clinux_address gateway;  // length 0: none
};
// The route to `destination` (RTM_GETROUTE). With `interface_index` not 0, only a route by that interface counts. Zero or
// a negative errno.
int clinux_route_lookup(
    const struct clinux_address *destination, uint32_t interface_index, struct clinux_route_entry *route);

// The MTU of the interface `name`, or a negative errno.
int clinux_interface_mtu(const char *name);

// A packet socket for the IP packets of `family` that arrive for `ip` (NULL: for any address), and for IGMP and MLD. It
// sees them before the firewall and the reverse-path filter do. Needs CAP_NET_RAW.
int clinux_capture_open(int family, const uint8_t *ip);
// Reads the start of one packet, from its IP header on: the bytes read, 0 for one that was not for this host, or a
// negative errno.
int clinux_capture_read(int descriptor, uint8_t *bytes, size_t capacity, uint32_t *interface_index);

#endif
