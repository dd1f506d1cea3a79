internal import CSodium
package import FreshetCore
internal import FreshetWire

/// Signs RTP packets, and encrypts them if it has a secret.
///
/// Packets are signed in runs, from the last to the first, so that each can carry the hash link of a later one. A receiver
/// then checks one signature per run and stripe. A run is whatever waits: nothing is held back.
package struct PacketSigner: ~Copyable {
    /// The most packets of one run, which takes about a millisecond to sign.
    package static let runLimit = 32
    /// The most bytes that a packet grows by.
    package static let growthByteCount =
        SignatureExtension.headerByteCount - RTPHeader.fixedByteCount + StreamSecret.tagByteCount

    private let pair: KeyPair
    private let secret: StreamSecret?
    private let stride: Int
    private var marks = PayloadMarks()
    private var links = [HashLink](repeating: HashLink(), count: PacketSigner.runLimit)

    /// A signer that links each packet to the one `stride` later: the next of its stripe.
    package init(_ pair: KeyPair, secret: StreamSecret? = nil, stride: Int = 1) {
        precondition((1...255).contains(stride))
        (self.pair, self.secret, self.stride) = (pair, secret, stride)
    }

    /// Signs in place the packets of `run`, at most ``runLimit``, at Unix time `clock`. Each is unique and valid RTP, has
    /// its info filled in, and has ``growthByteCount`` bytes to spare.
    package mutating func sign(_ run: inout PacketBatch, clock: UInt32) {
        precondition(run.count <= PacketSigner.runLimit)
        for index in 0..<run.count { extend(&run[index], clock: clock) }
        for index in (0..<run.count).reversed() {
            let later = index + stride
            let isLinked =
                later < run.count
                && run[later].info.extendedSequence == run[index].info.extendedSequence &+ Int64(stride)
            links[index] = seal(&run[index], link: isLinked ? links[later] : HashLink())
        }
    }

    /// Fills the empty `packet` with the end packet that follows the signed packet whose info is `last`.
    package func makeEnd(_ packet: inout Packet, after last: PacketInfo, payloadType: UInt8, clock: UInt32) {
        packet.info = last
        packet.info.extendedSequence &+= 1
        packet.info.flags.formIntersection([.hasSequence, .hasMediaTime])
        let signed = SignatureExtension(
            ssrc: last.ssrc, sequence: packet.info.extendedSequence, clock: clock, flags: .isEnd)
        let start = SignatureExtension.headerByteCount
        packet.append(byteCount: start + TSPacket.byteCount) { bytes in
            signed.write(payloadType: payloadType, marker: false, timestamp: last.rtpTimestamp, into: &bytes)
            bytes.write(0x471F_FF10 as UInt32, at: start)
            for offset in 4..<TSPacket.byteCount { bytes.write(0xFF as UInt8, at: start + offset) }
        }
        _ = seal(&packet, link: HashLink())
    }

    /// Replaces the header by one with the extension, still without link and signature, and encrypts the payload.
    private mutating func extend(_ packet: inout Packet, clock: UInt32) {
        guard let header = RTPHeader(parsing: packet.bytes) else { preconditionFailure("not an RTP packet") }
        let old = header.headerByteCount..<header.headerByteCount + header.payloadByteCount
        var signed = SignatureExtension(
            ssrc: header.ssrc, sequence: packet.info.extendedSequence, clock: clock,
            flags: marks.flags(of: packet.bytes.extracting(old)), stride: UInt8(stride))
        if secret != nil { signed.flags.insert(.isEncrypted) }
        let start = SignatureExtension.headerByteCount
        packet.setByteCount(start + old.count + (secret == nil ? 0 : StreamSecret.tagByteCount))
        // The ranges overlap, which `copyMemory` allows.
        let slot = packet.unsafeWritableBytes
        UnsafeMutableRawBufferPointer(rebasing: slot[start...])
            .copyMemory(from: UnsafeRawBufferPointer(rebasing: slot[old]))
        let payloadType = secret == nil ? header.payloadType : SignatureExtension.encryptedPayloadType
        packet.modify {
            signed.write(
                payloadType: payloadType, marker: header.marker, timestamp: header.timestamp, into: &$0)
        }
        secret?.encrypt(UnsafeMutableRawBufferPointer(rebasing: slot[..<packet.byteCount]))
    }

    /// Writes `link` and the signature; gives the packet's own link.
    private func seal(_ packet: inout Packet, link: HashLink) -> HashLink {
        packet.info.headerByteCount = UInt16(SignatureExtension.headerByteCount)
        packet.modify { bytes in
            bytes.write(link.high, at: SignatureExtension.linkOffset)
            bytes.write(link.low, at: SignatureExtension.linkOffset + 8)
        }
        let digest = PacketHashes.digest(of: packet.unsafeBytes)
        let signature = packet.unsafeWritableBytes.baseAddress?.advanced(
            by: SignatureExtension.signatureOffset)
        PacketHashes.withMessage(digest) { csodium_sign(signature, $0.baseAddress, $0.count, pair.secretKey) }
        return PacketHashes.link(of: packet.unsafeBytes, digest)
    }
}
