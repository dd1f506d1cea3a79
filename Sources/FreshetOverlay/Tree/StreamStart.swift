internal import FreshetCore
internal import FreshetWire

/// Finds where in the stream a decoder can start: the packet with the last program table at or before the last random
/// access point of the video (of anything, where there is no video).
struct StreamStart {
    /// The packet to start with; `nil` before there was one.
    private(set) var sequence: Int64?
    private var lastTable: Int64?
    private var hasVideo = false
    /// The packet in which the first keyframe of the video begins.
    private(set) var firstKeyframe: Int64?
    /// True once a video frame has come after the first keyframe: that is whole, and can be decoded.
    private(set) var hasWholeFrame = false

    /// A table further back than this does not belong to the keyframe: the next one comes soon.
    private static let tableReach: Int64 = 512

    /// Looks at an RTP packet of transport stream, whose payload begins at `offset`. In order, more or less.
    @inline(__always)
    mutating func note(_ bytes: RawSpan, from offset: Int, sequence: Int64) {
        if offset == SignatureExtension.headerByteCount, let signed = SignatureExtension(parsing: bytes) {
            return note(signed.flags, sequence)
        }
        var position = offset
        while position &+ TSPacket.byteCount <= bytes.byteCount {
            let head = bytes.uint32(at: position)
            // Only a packet that starts a unit can begin a table or a video frame.
            if head & 0xFF40_0000 == 0x4740_0000 { look(bytes, position, head, sequence) }
            position &+= TSPacket.byteCount
        }
    }

    private mutating func look(_ bytes: RawSpan, _ offset: Int, _ head: UInt32, _ sequence: Int64) {
        if head >> 8 & 0x1FFF == UInt32(TSPacket.programAssociationPID) {
            lastTable = max(lastTable ?? sequence, sequence)
            return
        }
        guard let packet = TSPacket(parsing: bytes, at: offset) else { return }
        let isVideo =
            packet.payloadByteCount >= 4
            && bytes.uint32(at: offset &+ packet.payloadOffset) & 0xFFFF_FFF0 == 0x0000_01E0
        note(sequence, isVideo: isVideo, isRandomAccess: packet.flags.contains(.isRandomAccess))
    }

    /// A signed packet says the same by its flags, since its payload may be encrypted.
    private mutating func note(_ flags: SignatureExtension.Flags, _ sequence: Int64) {
        if flags.contains(.hasTable) { lastTable = max(lastTable ?? sequence, sequence) }
        note(
            sequence, isVideo: flags.contains(.beginsPicture), isRandomAccess: flags.contains(.beginsKeyframe)
        )
    }

    private mutating func note(_ sequence: Int64, isVideo: Bool, isRandomAccess: Bool) {
        if isVideo { hasVideo = true }
        if isVideo, let firstKeyframe, sequence > firstKeyframe { hasWholeFrame = true }
        guard isRandomAccess, isVideo || !hasVideo else { return }
        if isVideo, firstKeyframe == nil { firstKeyframe = sequence }
        var start = sequence
        if let table = lastTable, table <= sequence, sequence &- table < StreamStart.tableReach {
            start = table
        }
        self.sequence = max(self.sequence ?? start, start)
    }

    /// Forgets the stream.
    mutating func reset() { self = StreamStart() }
}
