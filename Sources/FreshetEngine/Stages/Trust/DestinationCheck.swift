internal import FreshetCore
internal import FreshetNet
internal import FreshetTrust
internal import FreshetWire

/// Looks at the first packet that a stage sends, for what its destinations cannot take.
struct DestinationCheck {
    private let urls: [StreamURL]
    private var signers: [SignerKey] = []
    private var isDone = false

    /// A check for `urls`, and for a tree whose URL has `signer`.
    init(_ urls: [StreamURL] = [], signer: String? = nil) throws(StageError) {
        self.urls = urls
        for text in urls.map(\.signer) + [signer] {
            if let text { signers.append(try SignerKey(text)) }
        }
    }

    /// Checks the first packet of the stream, if that is in `packets`.
    @inline(__always)
    mutating func check(_ packets: borrowing PacketBatch, context: inout StageContext) throws(StageError) {
        if isDone || packets.isEmpty { return }
        isDone = true
        try check(first: packets[0], context: &context)
    }

    private func check(first packet: borrowing Packet, context: inout StageContext) throws(StageError) {
        for signer in signers where signer.verify(packet.bytes) == nil {
            throw .usage(
                "the destination has signer=\(signer.text), but the stream is not signed with that key; "
                    + "sign it, or leave signer= out")
        }
        guard let signed = SignatureExtension(parsing: packet.bytes) else { return }
        if signed.flags.contains(.isEncrypted), let url = urls.first(where: { $0.scheme == .udp }) {
            throw .failure(
                "the stream is encrypted, and \(url) has no RTP header to decrypt by; "
                    + "use relay --plain --secret FILE")
        }
        guard let url = urls.first(where: { $0.scheme == .rist }) else { return }
        context.report(
            .notice(
                "the stream to \(url) is signed, which receivers built on libRIST cannot play; "
                    + "feed those by relay --plain"))
    }
}
