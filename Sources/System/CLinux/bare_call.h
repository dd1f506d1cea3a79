// System calls of the packet path, made on the spot. After a sleep the caches are cold, and the C library's wrapper lies on
// pages of its own, as do the table that leads to it and errno; it is a point of cancellation besides.
#ifndef CLINUX_BARE_CALL_H
#define CLINUX_BARE_CALL_H

#include <errno.h>
#include <sys/syscall.h>
#include <unistd.h>

// What the call gives, or a negative errno.
static inline long bare_call(long number, long a, long b, long c, long d, long e, long f) {
#if defined(__x86_64__)
    // System V AMD64 ABI, A.2.1.
    register long r10 __asm__("r10") = d, r8 __asm__("r8") = e, r9 __asm__("r9") = f;
    __asm__ volatile("syscall"
                     : "+a"(number)
                     : "D"(a), "S"(b), "d"(c), "r"(r10), "r"(r8), "r"(r9)
                     : "rcx", "r11", "memory");
    return number;
#else
    long result = syscall(number, a, b, c, d, e, f);
    return result < 0 ? -errno : result;
#endif
}

#endif
