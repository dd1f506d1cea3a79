import FreshetCore
import FreshetWire

/// An MPEG-TS segment whose elementary streams get PIDs that depend only on their stream type.
///
/// Segments of one HLS playlist may be muxed with different PIDs, as inserted advertisements often are. libavformat
/// would take those for new streams, and hold the last frames of the old ones back until their PID returns. It would
/// also miss another codec on the same PID. No byte moves. A segment whose PMT spans several packets keeps its PIDs.
///
/// Private data becomes null packets. No container takes it, and libavformat would hold back all frames while it probes it.
final class StablePIDs: MediaBytes {
    /// What the last PAT and PMT of a playlist said: a segment need not begin with its own.
    final class Tables {
        fileprivate var mapPID: UInt16?
        fileprivate var pids: [UInt16: UInt16] = [:]
        /// For each stream whose codec the PMT does not name, whether it has shown itself to be video or audio.
        fileprivate var unidentified: [UInt16: Bool] = [:]
    }

    /// The stream types of audio and metadata: ISO/IEC 13818-1 table 2-34, ATSC, and Apple's sample encryption.
    private static let namedTypes: [UInt8] = [
        0x03, 0x04, 0x0F, 0x11, 0x15, 0x81, 0x87, 0xC1, 0xC2, 0xCF, 0xDB,
    ]
    /// Descriptors that name a codec: registration, teletext, subtitles, AC-3, E-AC-3 and DTS (ETSI EN 300 468 table 12).
    private static let namingDescriptors: [UInt8] = [0x05, 0x56, 0x59, 0x6A, 0x7A, 0x7B]

    private let source: MediaBytes
    private let tables: Tables
    private let storage = UnsafeMutableRawBufferPointer.allocate(byteCount: 32 * 1024, alignment: 64)
    /// How much of `storage` was given, was rewritten, and was read.
    private var givenCount = 0
    private var readyCount = 0
    private var readCount = 0

    /// The segment in `source`, which begins with a packet.
    init(_ source: MediaBytes, tables: Tables) {
        self.source = source
        self.tables = tables
    }

    deinit { storage.deallocate() }

    override func read(into buffer: UnsafeMutableRawBufferPointer) throws(StageError) -> Int {
        if givenCount == readyCount { try refill() }
        let count = min(buffer.count, readyCount - givenCount)
        buffer.copyMemory(from: UnsafeRawBufferPointer(rebasing: storage[givenCount..<givenCount + count]))
        givenCount += count
        return count
    }

    override func seek(to position: Int64) -> Bool {
        (givenCount, readyCount, readCount) = (0, 0, 0)
        return source.seek(to: position)
    }

    override var byteCount: Int64? { source.byteCount }
    override var canSeek: Bool { source.canSeek }

    private func refill() throws(StageError) {
        let rest = UnsafeRawBufferPointer(rebasing: storage[readyCount..<readCount])
        storage.copyMemory(from: rest)
        (givenCount, readyCount, readCount) = (0, 0, rest.count)
        while readCount < TSPacket.byteCount {
            let count = try source.read(into: UnsafeMutableRawBufferPointer(rebasing: storage[readCount...]))
            if count == 0 {
                readyCount = readCount
                return
            }
            readCount += count
        }
        while readyCount + TSPacket.byteCount <= readCount {
            rewrite(
                UnsafeMutableRawBufferPointer(rebasing: storage[readyCount...].prefix(TSPacket.byteCount)))
            readyCount += TSPacket.byteCount
        }
    }

    private func rewrite(_ bytes: UnsafeMutableRawBufferPointer) {
        guard let packet = TSPacket(parsing: UnsafeRawBufferPointer(bytes).bytes) else { return }
        if isPrivateData(packet, bytes: UnsafeRawBufferPointer(bytes)) {
            return bytes.copyBytes(from: [TSPacket.syncByte, 0x1F, 0xFF])
        }
        if let pid = tables.pids[packet.pid] { return write(pid, to: bytes, at: 1) }
        guard packet.pid == TSPacket.programAssociationPID || packet.pid == tables.mapPID,
            packet.flags.contains(.startsUnit)
        else { return }
        let payload = UnsafeMutableRawBufferPointer(rebasing: bytes[packet.payloadOffset...])
        let view = UnsafeRawBufferPointer(payload)
        guard let section = TableSection.first(inPayload: view.bytes) else { return }
        if section.tableID == TableSection.programAssociation {
            tables.mapPID = section.firstProgram?.mapPID
        } else if section.tableID == TableSection.programMap, section.body.byteCount >= 4 {
            noteUnidentified(in: section)
            let range = payload[(1 + Int(payload[0]))...].prefix(section.bytes.byteCount)
            rewriteMap(UnsafeMutableRawBufferPointer(rebasing: range))
        }
    }

    private func noteUnidentified(in map: borrowing TableSection) {
        var found: [UInt16: Bool] = [:]
        var streams = map.streams
        while let stream = streams.next() {
            var isNamed = stream.isVideo || StablePIDs.namedTypes.contains(stream.streamType)
            var descriptors = ByteReader(stream.descriptors)
            while !isNamed, let tag = descriptors.uint8(), let length = descriptors.uint8(),
                descriptors.skip(Int(length))
            {
                isNamed = StablePIDs.namingDescriptors.contains(tag)
            }
            if !isNamed { found[stream.pid] = tables.unidentified[stream.pid] ?? false }
        }
        tables.unidentified = found
    }

    private func isPrivateData(_ packet: TSPacket, bytes: UnsafeRawBufferPointer) -> Bool {
        guard tables.unidentified[packet.pid] == false else { return false }
        let payload = UnsafeRawBufferPointer(rebasing: bytes[packet.payloadOffset...])
        guard packet.flags.contains(.startsUnit), let header = PESHeader(parsing: payload.bytes) else {
            return true
        }
        let isPlayed = header.isPlayed(in: packet, bytes: bytes.bytes)
        tables.unidentified[packet.pid] = isPlayed
        return !isPlayed
    }

    /// Chooses the PIDs by a valid PMT section, and writes them into it (ISO/IEC 13818-1 §2.4.4.9).
    private func rewriteMap(_ section: UnsafeMutableRawBufferPointer) {
        func field(_ offset: Int, mask: Int) -> Int {
            (Int(section[offset]) << 8 | Int(section[offset + 1])) & mask
        }
        let end = section.count - 4
        var pidOffsets = [8]
        var counts: [UInt8: UInt16] = [:]
        var chosen: [UInt16: UInt16] = [:]
        var position = 12 + field(10, mask: 0x0FFF)
        tables.pids = [:]
        while position + 5 <= end {
            let ordinal = counts[section[position], default: 0]
            counts[section[position]] = ordinal + 1
            let pid = 0x1100 + ordinal * 0x100 + UInt16(section[position])
            guard pid < 0x1F00, pid != tables.mapPID else { return }
            chosen[UInt16(field(position + 1, mask: 0x1FFF))] = pid
            pidOffsets.append(position + 1)
            position += 5 + field(position + 3, mask: 0x0FFF)
        }
        tables.pids = chosen
        for position in pidOffsets {
            if let pid = tables.pids[UInt16(field(position, mask: 0x1FFF))] {
                write(pid, to: section, at: position)
            }
        }
        section.storeSectionChecksum()
    }

    private func write(_ pid: UInt16, to bytes: UnsafeMutableRawBufferPointer, at offset: Int) {
        bytes[offset] = bytes[offset] & 0xE0 | UInt8(pid >> 8)
        bytes[offset + 1] = UInt8(truncatingIfNeeded: pid)
    }
}
