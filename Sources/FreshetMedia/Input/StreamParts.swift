import FreshetCore
import FreshetWire

/// A transport stream for one demuxer after the other: a part ends where the PMT of the first program replaces a stream.
final class StreamParts: MediaBytes {
    /// The program's streams and tables.
    var program = ProgramWatch()
    /// True when video of this part has come, decodable or not.
    private(set) var hasPicture = false
    /// True when packets of this part are scrambled.
    private(set) var isScrambled = false
    /// True to keep what is given.
    var isKeeping = false
    private let source: MediaBytes
    private let storage = UnsafeMutableRawBufferPointer.allocate(byteCount: 32 * 1024, alignment: 64)
    /// How much of `storage` was given, was looked at and belongs to this part, and was read.
    private var givenCount = 0
    private var seenCount = 0
    private var readCount = 0
    private var isAtCut = false
    private var kept: [UInt8] = []

    /// The parts of `source`.
    init(_ source: MediaBytes) { self.source = source }

    deinit { storage.deallocate() }

    /// Goes on with the next part; false when there is none.
    func beginNext() -> Bool {
        defer { isAtCut = false }
        program.neededPIDs = nil
        hasPicture = false
        isScrambled = false
        return isAtCut
    }

    /// What was given while it was kept; keeps no more.
    func takeKept() -> [UInt8] {
        defer { kept = [] }
        isKeeping = false
        return kept
    }

    override func read(into buffer: UnsafeMutableRawBufferPointer) throws(StageError) -> Int {
        if givenCount == seenCount { try readOn() }
        let count = min(buffer.count, seenCount - givenCount)
        let bytes = UnsafeRawBufferPointer(rebasing: storage[givenCount..<givenCount + count])
        buffer.copyMemory(from: bytes)
        if isKeeping { kept.append(contentsOf: bytes) }
        givenCount += count
        return count
    }

    /// Waits until there is something to give, or the part is at its end.
    private func readOn() throws(StageError) {
        let rest = UnsafeRawBufferPointer(rebasing: storage[seenCount..<readCount])
        storage.copyMemory(from: rest)
        readCount = rest.count
        givenCount = 0
        seenCount = 0
        look()
        while seenCount == 0 && !isAtCut {
            let count = try source.read(into: UnsafeMutableRawBufferPointer(rebasing: storage[readCount...]))
            readCount += count
            if count > 0 {
                look()
            } else {
                // The end of all, perhaps inside a packet.
                seenCount = readCount
                return
            }
        }
    }

    /// Looks at what was read, as far as it is whole packets of this part.
    private func look() {
        let packets = UnsafeRawBufferPointer(rebasing: storage[..<readCount])
        while !isAtCut, seenCount + TransportStreamProbe.packetByteCount <= readCount {
            if packets[seenCount] != TransportStreamProbe.syncByte {
                // Behind damage, packets begin anywhere.
                seenCount += 1
            } else if beginsPart(at: seenCount, of: packets.bytes) {
                isAtCut = true
            } else {
                seenCount += TransportStreamProbe.packetByteCount
            }
        }
    }

    /// Looks at the packet at `offset` of `packets`; true when the next part begins with it.
    private func beginsPart(at offset: Int, of packets: RawSpan) -> Bool {
        guard let packet = TSPacket(parsing: packets, at: offset) else { return false }
        if packet.scrambling != 0 { isScrambled = true }
        if !hasPicture, packet.flags.contains(.startsUnit) {
            let payload = packets.extracting(offset + packet.payloadOffset..<offset + TSPacket.byteCount)
            hasPicture = PESHeader(parsing: payload)?.isVideo == true
        }
        // A stream that is only gone may come back.
        return program.take(packet, at: offset, of: packets) == .replaced
    }
}
