import FreshetWire

/// The first TS packets of a video PES packet, until they tell its times and whether it begins with a keyframe. Usually the
/// first one does.
struct FrameHead {
    private static let packetLimit = 16

    /// The header of the first packet.
    let first: TSPacket
    private(set) var packets: [[UInt8]] = []
    private var payload: [UInt8] = []

    init(first: TSPacket) { self.first = first }

    /// Its PES header, once that has come.
    var header: PESHeader? { PESHeader(leniently: payload.span.bytes) }

    mutating func append(_ packet: TSPacket, bytes: RawSpan) {
        packets.append(bytes.withUnsafeBytes { Array($0) })
        payload += packets[packets.count - 1][packet.payloadOffset...]
    }

    /// Whether a keyframe of the video that `finder` has found begins; `nil` while more packets are needed.
    func isKeyframe(_ finder: KeyframeFinder) -> Bool? {
        let undecided: Bool? = packets.count < FrameHead.packetLimit ? nil : false
        guard let header else { return undecided }
        if header.presentationTime == nil { return false }
        if first.flags.contains(.isRandomAccess) { return true }
        return finder.isKeyframe(beginningWith: payload.span.bytes, header: header) ?? undecided
    }
}
