# shellcheck shell=bash
# swift_build OPTION...: runs `swift build`. The compiler allocates so much that it takes about a sixth less CPU with huge
# pages and larger caches of free blocks. A C library that does not know these settings ignores them.
swift_build() {
    local tunables=glibc.malloc.hugetlb=1:glibc.malloc.tcache_count=1024:glibc.malloc.top_pad=0x4000000
    GLIBC_TUNABLES=${GLIBC_TUNABLES:-$tunables} swift build "$@"
}
