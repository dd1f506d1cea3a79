import FreshetCore
import FreshetWire

/// A transport stream with only the first video and the audio of its first program, and tables that name no more.
///
/// Other streams must not reach libavformat: it holds back all frames while it probes one that it does not know.
final class PlayedStreams: MediaBytes {
    /// MPEG audio, AAC in ADTS and LATM (ISO/IEC 13818-1 table 2-34), AC-3 and E-AC-3 (ATSC A/52).
    private static let audioTypes: [UInt8] = [0x03, 0x04, 0x0F, 0x11, 0x81, 0x87]
    /// Private data is audio if it has the descriptor of AC-3, E-AC-3 or DTS (ETSI EN 300 468 table 12), or one of
    /// these registered formats.
    private static let audioDescriptors: [UInt8] = [0x6A, 0x7A, 0x7B]
    private static let audioFormats = ["AC-3", "EAC3", "Opus", "BSSD", "DTS1", "DTS2", "DTS3"]

    /// The streams that pass, by the last PMT.
    private(set) var pids: [UInt16] = []
    /// True once a stream or a program was left out.
    private(set) var hasOthers = false
    /// True when the last video packet was padded, as only the last one of a frame is.
    private(set) var endsWithWholeFrame = true
    /// True once the source has ended.
    private(set) var isAtEnd = false
    private let source: LiveRemuxerEnds
    /// True when the last PMT has no stream that passes.
    private var isEmpty = false
    private var videoPID: UInt16?
    private var reader = ProgramReader()
    /// The continuity counters of the PAT and the PMT.
    private var counters: (association: UInt8, map: UInt8) = (0, 0)
    private let input = UnsafeMutableRawBufferPointer.allocate(
        byteCount: 64 * TSPacket.byteCount, alignment: 16)
    private var output: [UInt8] = []
    private var givenCount = 0

    /// The played streams of what `source` reads.
    init(_ source: LiveRemuxerEnds) { self.source = source }

    deinit { input.deallocate() }

    override func read(into buffer: UnsafeMutableRawBufferPointer) throws(StageError) -> Int {
        while givenCount == output.count, !isAtEnd {
            if isEmpty { throw .failure("the stream's first program has no video and no audio") }
            output.removeAll(keepingCapacity: true)
            givenCount = 0
            let count = source.read(into: input)
            isAtEnd = count == 0
            for offset in stride(from: 0, through: count - TSPacket.byteCount, by: TSPacket.byteCount) {
                take(UnsafeRawBufferPointer(rebasing: input[offset..<offset + TSPacket.byteCount]))
            }
        }
        let count = min(buffer.count, output.count - givenCount)
        output.withUnsafeBytes {
            buffer.copyMemory(from: UnsafeRawBufferPointer(rebasing: $0[givenCount..<givenCount + count]))
        }
        givenCount += count
        return count
    }

    private func take(_ bytes: UnsafeRawBufferPointer) {
        guard let packet = TSPacket(parsing: bytes.bytes) else { return }
        guard reader.wants(packet) else {
            if pids.contains(packet.pid) {
                output.append(contentsOf: bytes)
                if packet.pid == videoPID, packet.payloadByteCount > 0 {
                    // The flags and a PCR take eight bytes.
                    let used =
                        packet.flags.contains(.hasClockReference)
                        ? 8 : packet.flags.contains(.startsUnit) ? 2 : 0
                    endsWithWholeFrame = packet.payloadOffset > 4 + used
                }
            } else if !hasOthers, !pids.isEmpty, packet.flags.contains(.startsUnit) {
                let payload = bytes.bytes.extracting(packet.payloadOffset..<TSPacket.byteCount)
                hasOthers = PESHeader(parsing: payload) != nil
            }
            return
        }
        var map: [UInt8]?
        var reader = reader
        reader.take(packet, bytes: bytes.bytes) { map = select(from: $0) }
        self.reader = reader
        guard let map else { return }
        isEmpty = pids.isEmpty
        if isEmpty { return }
        let program = reader.program
        let association =
            [TableSection.programAssociation, 0, 0, 0, 1, 0xC1, 0, 0]
            + PlayedStreams.field(program.programNumber) + PlayedStreams.field(0xE000 | program.mapPID)
        write(association, pid: TSPacket.programAssociationPID, counter: &counters.association)
        write(map, pid: program.mapPID, counter: &counters.map)
    }

    /// Chooses the streams of `map`, and returns a PMT of those, without a checksum.
    private func select(from map: borrowing TableSection) -> [UInt8] {
        // The header and the PCR's PID, and then no descriptors of the program.
        var section = PlayedStreams.copy(map.bytes.extracting(first: 10)) + [0xF0, 0]
        var streams = map.streams
        (pids, videoPID) = ([], nil)
        while let stream = streams.next() {
            let descriptors = PlayedStreams.copy(stream.descriptors)
            guard stream.isVideo ? videoPID == nil : PlayedStreams.isAudio(stream.streamType, descriptors)
            else {
                hasOthers = true
                continue
            }
            if stream.isVideo { videoPID = stream.pid }
            pids.append(stream.pid)
            section += [stream.streamType] + PlayedStreams.field(0xE000 | stream.pid)
            section += PlayedStreams.field(0xF000 | UInt16(descriptors.count)) + descriptors
        }
        return section
    }

    private static func isAudio(_ type: UInt8, _ descriptors: [UInt8]) -> Bool {
        guard type == 0x06 else { return audioTypes.contains(type) }
        var rest = descriptors[...]
        while let tag = rest.popFirst(), let length = rest.popFirst() {
            let isRegistered = tag == 0x05 && audioFormats.contains { rest.starts(with: $0.utf8) }
            if isRegistered || audioDescriptors.contains(tag) { return true }
            rest = rest.dropFirst(Int(length))
        }
        return false
    }

    /// Completes `section` with its length and checksum, and appends it in packets of its own.
    private func write(_ section: [UInt8], pid: UInt16, counter: inout UInt8) {
        var section = section
        section.replaceSubrange(1...2, with: PlayedStreams.field(0xB000 | UInt16(section.count + 1)))
        let checksum = SectionChecksum.of(section.span.bytes)
        let payload = [0] + section + PlayedStreams.field(checksum)
        let size = TSPacket.byteCount - 4
        for start in stride(from: 0, to: payload.count, by: size) {
            let part = payload[start...].prefix(size)
            counter = (counter + 1) & 15
            output +=
                [TSPacket.syncByte] + PlayedStreams.field(start == 0 ? 0x4000 | pid : pid) + [0x10 | counter]
            output += part
            output += repeatElement(0xFF, count: size - part.count)
        }
    }

    private static func field(_ value: some FixedWidthInteger) -> [UInt8] {
        withUnsafeBytes(of: value.bigEndian) { Array($0) }
    }

    private static func copy(_ bytes: RawSpan) -> [UInt8] { bytes.withUnsafeBytes { Array($0) } }
}
