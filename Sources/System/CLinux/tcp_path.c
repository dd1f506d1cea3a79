#include "clinux_tcp.h"

// The C library's struct tcp_info lacks the newer members, and its header conflicts with this one.
#include <linux/tcp.h>
#include <netinet/in.h>
#include <sys/socket.h>

struct clinux_tcp_path clinux_tcp_path_of(int descriptor) {
    struct tcp_info info = {0};
    getsockopt(descriptor, IPPROTO_TCP, TCP_INFO, &info, &(socklen_t){sizeof info});
    return (struct clinux_tcp_path){
        .round_trip_microseconds = info.tcpi_rtt,
        .segment_count = info.tcpi_data_segs_out,
        .retransmitted_count = info.tcpi_total_retrans,
        .unsent_byte_count = info.tcpi_notsent_bytes,
    };
}
