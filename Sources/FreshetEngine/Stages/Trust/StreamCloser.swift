internal import FreshetCore
internal import FreshetNet
internal import FreshetTrust
internal import FreshetWire

/// Follows the signed packets that a stage gives, and makes the end packets that belong after the last.
struct StreamCloser {
    /// The info of the last packet given.
    private(set) var last: PacketInfo?
    private var payloadType: UInt8 = 0
    private var lastClock: UInt32 = 0
    private var endCount: Int64 = 0

    /// Unix seconds for the next packet: never less than those of the last, even if the system's clock is set back.
    var clock: UInt32 { max(lastClock, UInt32(clamping: WallTime.now.unixSeconds)) }

    /// `packet` is given.
    mutating func note(_ packet: borrowing Packet) {
        guard let signed = SignatureExtension(parsing: packet.bytes) else { return }
        (last, payloadType, lastClock) = (packet.info, packet.bytes.uint8(at: 1) & 0x7F, signed.clock)
        endCount = signed.flags.contains(.isEnd) ? endCount + 1 : 0
    }

    /// Gives the end packets that are still missing; true when none is.
    mutating func close(
        by signer: borrowing PacketSigner, into output: inout PacketBatch, context: inout StageContext
    )
        -> Bool
    {
        while let last, endCount < SignatureExtension.endPacketCount {
            guard !output.isFull, var packet = context.allocate() else { return false }
            signer.makeEnd(&packet, after: last, payloadType: payloadType, clock: lastClock)
            note(packet)
            output.append(packet)
        }
        return true
    }
}

extension PacketBatch {
    /// Takes the first packet, as a copy if others share it; `nil` when there is none, or no slot for the copy.
    mutating func popFirstUnique(context: inout StageContext) -> Packet? {
        if isEmpty || self[0].isUnique { return popFirst() }
        guard var copy = context.allocate(), let packet = popFirst() else { return nil }
        copy.info = packet.info
        copy.append(packet.bytes.extracting(first: copy.spareByteCount))
        return copy
    }
}
