import CLinux

/// The memory that this process has allocated.
public enum Heap {
    /// Bytes in use, as the C library counts them (mallinfo2(3)); they do not change where another allocator is preloaded.
    public static var byteCount: Int { clinux_heap_byte_count() }
}
