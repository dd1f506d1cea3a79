// Processes, threads and pipes: calls that need _GNU_SOURCE. Each gives 0, or minus errno.
#ifndef CLINUX_PROCESS_H
#define CLINUX_PROCESS_H

#include <stddef.h>
#include <stdint.h>

// Two ends of a pipe that are closed on exec: ends[0] to read, ends[1] to write.
int clinux_pipe(int ends[2]);

// Sets or clears O_NONBLOCK.
int clinux_set_nonblocking(int descriptor, int on);

// Sixty-four bits of the system's randomness.
int clinux_random(uint64_t *value);

// Gives instead how many bytes malloc has handed out and not got back.
size_t clinux_heap_byte_count(void);

// Gives instead how many processors the affinity of the main thread has.
int clinux_affinity_count(void);

// Sets a process up for many pipelines, with memory that is resident only where it is used.
void clinux_prepare_service(void);

// The kernel's number of the calling thread.
int clinux_thread_id(void);

// The next connection of a Unix socket, which does not block and is closed on exec; -1 if there is none.
int clinux_unix_accept(int listener);

// The user of the process at the other end of a Unix socket, or a negative errno.
int64_t clinux_peer_user(int descriptor);

// Names the calling thread; the system shows 15 bytes.
int clinux_name_this_thread(const char *name);

#endif
