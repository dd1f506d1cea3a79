// TCP sockets that do not block and are closed on exec. Calls that fail give a negative errno.
#ifndef CLINUX_TCP_H
#define CLINUX_TCP_H

#include "clinux.h"

// A socket that listens at `address`. One of IPv6 takes IPv4 too. The `replaced` listeners, which are about to be closed,
// do not make the address count as taken.
int clinux_tcp_listen(const struct clinux_address *address, const int *replaced, size_t replaced_count);
// The next connection, without Nagle's delay.
int clinux_tcp_accept(int listener, struct clinux_address *peer);
// A socket that begins to connect to `peer`, without Nagle's delay. `local` may have no length.
int clinux_tcp_connect(const struct clinux_address *peer, const struct clinux_address *local);
// The socket's pending error; 0 without one.
int clinux_tcp_error(int descriptor);
// The bytes that are unsent or unacknowledged.
int clinux_tcp_queued_byte_count(int descriptor);
// The bytes that wait to be read from a stream socket, or a negative errno.
int clinux_unread_byte_count(int descriptor);
// The time since data was last sent, or since the connection was established. It is 0 after an error.
uint32_t clinux_tcp_milliseconds_since_send(int descriptor);
// How many bytes were read, 0 at the end; how many were written. Neither raises SIGPIPE.
int clinux_tcp_receive(int descriptor, void *bytes, size_t capacity);
int clinux_tcp_send(int descriptor, const void *bytes, size_t byte_count);
// Ends the sending direction.
int clinux_tcp_shut_down(int descriptor);

// What the kernel has measured of a connection's path.
struct clinux_tcp_path {
    // The smoothed round trip.
    uint32_t round_trip_microseconds;
    // All segments that were sent, and the retransmissions among them.
    uint32_t segment_count, retransmitted_count;
    // The bytes that wait for the congestion window.
    uint32_t unsent_byte_count;
};

// All is 0 after an error.
struct clinux_tcp_path clinux_tcp_path_of(int descriptor);

#endif
