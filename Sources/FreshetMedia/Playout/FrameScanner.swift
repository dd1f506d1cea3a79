import FreshetCore
import FreshetWire

/// Reads where the frames of a transport stream's leading stream begin, from any byte on.
struct FrameScanner {
    /// The beginning of a frame.
    struct Frame {
        /// Where its first packet is.
        var offset: Int64
        /// Its decoding time, in ticks of 90 kHz.
        var time: Int64
        /// How much later it is shown.
        var delay: Int64
        var isKeyframe: Bool
        /// True when this scan has passed a PMT, so that the tables of `finder` are the current ones.
        var followsTables: Bool
        var finder: KeyframeFinder
        /// True when the leading stream may have paused before it, as a still screen does.
        var mayHavePaused: Bool
    }

    let bytes: MediaBytes
    /// How long after its decoding the first frame is shown, in ticks of 90 kHz.
    private(set) var firstDelay: Int64 = 0
    /// How far the packets are apart.
    private let distance: Int
    private let makeFilter: (() -> any TransportStreamFilter)?
    /// It has seen the first tables.
    private var finder = KeyframeFinder()

    /// A scanner of `bytes`, or of what a filter takes from them.
    init(_ bytes: MediaBytes, distance: Int, makeFilter: (() -> any TransportStreamFilter)?) {
        self.bytes = bytes
        self.distance = distance
        self.makeFilter = makeFilter
    }

    var leadingStream: (pid: UInt16, type: UInt8) { (finder.pid, finder.streamType) }

    /// True when the program lists video and nothing else that plays.
    var isVideoAlone: Bool { finder.isVideoAlone }

    /// Reads up to the first frame; false when there is none.
    mutating func readTables(within byteCount: Int64) -> Bool {
        var first: Frame?
        scan(from: 0, byteCount: byteCount) { frame in
            first = frame
            return false
        }
        finder = first?.finder ?? finder
        firstDelay = first?.delay ?? 0
        return first != nil
    }

    /// Calls `body` with each frame that begins in `byteCount` bytes from `offset` on, until it returns false.
    func scan(from offset: Int64, byteCount: Int64, _ body: (Frame) -> Bool) {
        var finder = finder
        let filter = makeFilter?()
        var goesOn = true
        var played = PlayedTime()
        func take(_ bytes: RawSpan, at offset: Int64) {
            guard goesOn, let packet = TSPacket(parsing: bytes) else { return }
            guard let header = finder.take(packet, bytes: bytes), let time = header.time else {
                if packet.flags.contains(.startsUnit),
                    let time = PESHeader(leniently: packet, bytes: bytes)?.time
                {
                    played.take(otherTime: time, of: packet.pid, isReference: false)
                }
                return
            }
            defer { played.take(frameTime: time, of: packet.pid) }
            goesOn = body(
                Frame(
                    offset: offset, time: time,
                    delay: PlayedTime.step(from: time, to: header.presentationTime ?? time),
                    isKeyframe: finder.isKeyframe(packet, bytes: bytes, header: header),
                    followsTables: finder.reader.mapCount > self.finder.reader.mapCount, finder: finder,
                    mayHavePaused: finder.mayHavePaused || played.isLeadingStopped))
        }
        forEachPacket(from: offset, byteCount: byteCount) { packet, offset in
            if let filter { filter.filter(packet) { take($0, at: offset) } } else { take(packet, at: offset) }
            return goesOn
        }
    }

    /// A read that fails ends the scan. The failure is reported when the stream is played.
    private func forEachPacket(from start: Int64, byteCount: Int64, _ body: (RawSpan, Int64) -> Bool) {
        guard bytes.seek(to: start) else { return }
        let buffer = UnsafeMutableRawBufferPointer.allocate(byteCount: 32 << 10, alignment: 64)
        defer { buffer.deallocate() }
        var offset = start
        var end = 0
        var isAtEnd = false
        while !isAtEnd, offset - start < byteCount, !MediaInterrupt.isRequested {
            let count = (try? bytes.read(into: UnsafeMutableRawBufferPointer(rebasing: buffer[end...]))) ?? 0
            end += count
            isAtEnd = count == 0
            var position = 0
            // A packet is known by the two behind it.
            while end - position >= (isAtEnd ? TSPacket.byteCount : 3 * distance) {
                let syncs = stride(from: position, to: min(end, position + 3 * distance), by: distance)
                guard syncs.allSatisfy({ buffer[$0] == TSPacket.syncByte }) else {
                    position += 1
                    continue
                }
                let packet = UnsafeRawBufferPointer(
                    rebasing: buffer[position..<position + TSPacket.byteCount])
                guard body(packet.bytes, offset + Int64(position)) else { return }
                position = min(end, position + distance)
            }
            buffer.copyMemory(from: UnsafeRawBufferPointer(rebasing: buffer[position..<end]))
            offset += Int64(position)
            end -= position
        }
    }
}
