// The sockets of the libsrt that FFmpeg has loaded. No call waits.
#pragma once

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

/// An IP address as the two halves of an IPv6 one, with IPv4 mapped into it, and a port.
struct csrt_address {
    uint64_t high, low;
    uint16_t port;
};

/// Decides on a caller during its handshake, on a thread of libsrt. Returns 0 to admit it, or a reject reason.
typedef int (*csrt_access_control)(void *owner, int32_t socket, struct csrt_address peer, const char *stream_id);

struct csrt_listener;

/// Finds and starts libsrt; only after FFmpeg is loaded. Returns 0, or -1 with the reason in `message`.
int csrt_load(char *message, size_t capacity);

/// A listener without an address, or NULL.
struct csrt_listener *csrt_listener_create(csrt_access_control access, void *owner);
/// Only after its listening sockets are closed.
void csrt_listener_free(struct csrt_listener *listener);
/// Returns a UDP socket at `address`, or a negative errno value; `::` also takes IPv4. The socket `beside`, unless it is
/// -1, shares its port only during this call, so that other programs still find the port taken. So does the new socket if
/// it `is_exclusive`.
int csrt_bind(struct csrt_address address, uint32_t scope, int beside, bool is_exclusive);
/// Listens at a `descriptor` of csrt_bind, and takes it over. Returns the listening socket, or a negative errno value.
int32_t csrt_listen(struct csrt_listener *listener, int descriptor);
/// The next connection of a listening socket whose handshake is complete, or -1.
int32_t csrt_accept(int32_t socket);
/// Adds `socket` to those that csrt_ready reports, or removes it.
void csrt_watch(struct csrt_listener *listener, int32_t socket, bool is_watched);
/// Writes the watched sockets that have a message or are broken, at most 256, and returns their number.
int csrt_ready(struct csrt_listener *listener, int32_t *sockets, int capacity);

/// Sets up a socket from within the access control callback. An empty `passphrase` means none. Returns false if libsrt refuses a value.
bool csrt_configure(int32_t socket, const char *passphrase, int latency_ms, int receive_packets);
/// Reads a message and its sequence number. Returns its length, 0 if none is due, or -1 if none is due and the
/// connection is broken.
int csrt_receive(int32_t socket, void *buffer, int capacity, int32_t *sequence);
/// Queues a message. Returns false if it was not taken.
bool csrt_send(int32_t socket, const void *bytes, int count);
/// The packets that the peer has not acknowledged, and the milliseconds between the first and the last.
int csrt_unacknowledged(int32_t socket, int *span_ms);
/// The packets that have arrived in order and are not read yet.
int csrt_unread(int32_t socket);
/// The sequence number of the first packet.
int32_t csrt_first_sequence(int32_t socket);
/// The agreed latency of what is sent, or of what is received, in milliseconds.
int csrt_latency(int32_t socket, bool is_sending);
/// The agreed size of the largest IP packet.
int csrt_mss(int32_t socket);
bool csrt_is_connected(int32_t socket);
void csrt_close(int32_t socket);
