import FreshetCore
import FreshetWire

/// The PIDs that a PMT names: those of the PCR, the elementary streams and their ECMs.
struct ProgramPIDs {
    /// ISO/IEC 13818-1 §2.6.16.
    private static let conditionalAccessTag: UInt8 = 0x09

    private var words = [UInt64](repeating: 0, count: 8192 / 64)

    @inline(__always)
    func contains(_ pid: UInt16) -> Bool { words[Int(pid >> 6)] >> UInt64(pid & 63) & 1 != 0 }

    mutating func removeAll() {
        for index in 0..<words.count { words[index] = 0 }
    }

    /// Replaces the PIDs by those of `map`.
    mutating func read(_ map: borrowing TableSection) {
        removeAll()
        guard map.body.byteCount >= 4 else { return }
        if let pid = map.clockPID { insert(pid) }
        let end = min(4 + Int(map.body.uint16(at: 2) & 0x0FFF), map.body.byteCount)
        insertECMs(in: map.body.extracting(4..<end))
        var streams = map.streams
        while let stream = streams.next() {
            insert(stream.pid)
            insertECMs(in: stream.descriptors)
        }
    }

    private mutating func insert(_ pid: UInt16) {
        if pid != TSPacket.nullPID { words[Int(pid >> 6)] |= 1 << UInt64(pid & 63) }
    }

    private mutating func insertECMs(in descriptors: RawSpan) {
        Descriptors.forEach(ProgramPIDs.conditionalAccessTag, in: descriptors) { content in
            if content.byteCount >= 4 { insert(content.uint16(at: 2) & 0x1FFF) }
        }
    }
}
