// What the kernel has measured of a TCP connection's path.
#ifndef CLINUX_TCP_PATH_H
#define CLINUX_TCP_PATH_H

#include <stdint.h>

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
