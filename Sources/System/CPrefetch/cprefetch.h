// One instruction that Swift has no word for.
#pragma once

// Has the line at `address` brought into the caches. It never faults.
static inline void cprefetch_line(const void *address) { __builtin_prefetch(address); }
