/// Follows the tables of a transport stream to the stream that its main program is cut by, and finds that one's
/// keyframes. That is the first video, or without one the first audio.
package struct KeyframeFinder {
    /// The leading stream's PID; the null PID until a PMT has come.
    package private(set) var pid = TSPacket.nullPID
    /// Its type in the PMT.
    package private(set) var streamType: UInt8 = 0
    /// False for a program without video.
    package private(set) var isVideo = false
    /// True for a program with video and no other stream that may be played.
    package private(set) var isVideoAlone = false
    /// The program's tables.
    package private(set) var reader = ProgramReader()

    /// True when the last frame may follow a still screen.
    package private(set) var mayHavePaused = false
    private var pause = StillPause()

    /// A finder that has seen no tables.
    package init() {}

    /// Takes the next packet, whose header is `packet`. Returns the PES header if a frame of the leading stream begins.
    package mutating func take(_ packet: TSPacket, bytes: RawSpan) -> PESHeader? {
        guard packet.flags.contains(.startsUnit) || reader.directory.isInSection else { return nil }
        noteTables(packet, bytes)
        pause.take(packet, bytes: bytes)
        guard packet.pid == pid else { return nil }
        mayHavePaused = pause.mayHavePaused()
        return PESHeader(leniently: packet, bytes: bytes)
    }

    private mutating func noteTables(_ packet: TSPacket, _ bytes: RawSpan) {
        var found = (pid: pid, streamType: streamType, isVideo: isVideo)
        var playedCount: Int?
        reader.take(packet, bytes: bytes) { map in
            found = (TSPacket.nullPID, 0, false)
            var streams = map.streams
            playedCount = 0
            while let stream = streams.next() {
                guard stream.mayBePlayed else { continue }
                playedCount? += 1
                guard !found.isVideo, found.pid == TSPacket.nullPID || stream.isVideo else { continue }
                found = (stream.pid, stream.streamType, stream.isVideo)
            }
        }
        (pid, streamType, isVideo) = found
        if let playedCount { isVideoAlone = isVideo && playedCount == 1 }
    }

    /// True when a decoder can start with the frame that begins in `packet`: it is marked so, or has parameter sets or
    /// an IDR picture (H.264, HEVC), or a sequence header (MPEG video). Audio always can.
    package func isKeyframe(_ packet: TSPacket, bytes: RawSpan, header: PESHeader) -> Bool {
        let payload = bytes.extracting(packet.payloadOffset..<TSPacket.byteCount)
        return packet.flags.contains(.isRandomAccess)
            || isKeyframe(beginningWith: payload, header: header) == true
    }

    /// The same for the first bytes of a PES packet; `nil` when they end before the picture begins, and do not tell.
    package func isKeyframe(beginningWith payload: RawSpan, header: PESHeader) -> Bool? {
        guard isVideo else { return true }
        var offset = header.headerByteCount
        while let next = payload.nextUnit(from: offset) {
            let unit = payload.uint8(at: next)
            switch streamType {
            case 0x1B where unit & 0x1F == 1 || unit & 0x1F == 5 || unit & 0x1F == 7: return unit & 0x1F != 1
            case 0x24 where unit >> 1 & 0x3F <= 32:
                return (16...21).contains(unit >> 1 & 0x3F) || unit >> 1 & 0x3F == 32
            case 0x10 where unit == 0xB0 || unit == 0xB6: return unit == 0xB0
            case 0x1B, 0x24, 0x10: break
            default: if unit == 0xB3 || unit == 0 { return unit == 0xB3 }
            }
            offset = next
        }
        return nil
    }
}
