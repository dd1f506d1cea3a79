extension RawSpan {
    /// The next unit of coded pictures whose start code, 00 00 01, is at `offset` or behind it: the offset of the byte
    /// that says what it is; `nil` when there is none (ITU-T H.264 and H.265, annex B; ISO/IEC 13818-2, 6.2.1).
    package func nextUnit(from offset: Int) -> Int? {
        for start in offset..<max(offset, byteCount - 3) where uint32(at: start) >> 8 == 1 {
            return start + 3
        }
        return nil
    }
}
