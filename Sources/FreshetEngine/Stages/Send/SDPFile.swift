internal import FreshetCore
internal import FreshetMedia
internal import FreshetNet
internal import FreshetWire

/// The SDP file of a sending stage. A command replaces only an SDP file of Freshet with it, and a channel only its own.
///
/// A channel's file has a line with the channel's name. A file that Freshet wrote for the same destination also counts
/// as its own, so a channel can be renamed.
struct SDPFile {
    private static let tool = "a=tool:freshet"
    /// No SDP file of Freshet is longer.
    private static let byteLimit = 4096

    private let reservation: OutputReservation
    private let channel: String?

    /// Reserves the file that `arguments` name; `nil` when they name none. Changes nothing on disk.
    init?(_ arguments: StageArguments, rule: FileRule) throws(StageError) {
        if arguments.text("sdp").isEmpty { return nil }
        let policy = try OutputReservation.Policy(arguments)
        channel = rule.channel
        // A channel's file is checked when its description is known.
        reservation = try OutputReservation.forText(
            path: arguments.text("sdp"), policy: policy, rule: rule, kind: "an SDP file of Freshet"
        ) { rule.channel != nil || SDPFile.isOwn($0) }
    }

    private static func isOwn(_ text: String) -> Bool {
        let lines = text.split(separator: "\r\n")
        return lines.first == "v=0" && lines.contains(tool[...])
    }

    /// The session description of the first RTP destination (RFC 8866).
    static func description(of requests: [DestinationRequest]) throws(StageError) -> String {
        guard let request = requests.first(where: { $0.url.scheme != .udp }) else {
            throw .usage("sdp describes an rtp:// destination, and there is none")
        }
        let address = request.url.address
        let named = request.interface.map { try? NetworkInterface.named($0) }
        let interface = named ?? NetworkInterface.sending(to: address)
        // Of an interface's several addresses, the kernel chooses one for the group.
        let source =
            address.isMulticast && interface != nil ? Route.source(towards: address, by: named ?? nil) : nil
        let origin = (source ?? interface?.address(of: address.family))?.host
        let description = SessionDescription(
            name: "Freshet", origin: origin ?? (address.family == .ipv4 ? "127.0.0.1" : "::1"),
            address: address.host,
            port: address.port, timeToLive: UInt8(clamping: request.ttl ?? 1),
            sources: address.isSourceSpecific ? [origin].compactMap { $0 } : [])
        return description.text
    }

    /// Writes `description`.
    func write(_ description: String) throws(StageError) {
        let file = try TextOutput(reservation)
        guard let channel else { return try file.write(description) }
        let owner = "a=x-freshet-channel:\(channel)"
        let text = description.replacing(SDPFile.tool + "\r\n", with: "\(SDPFile.tool)\r\n\(owner)\r\n")
        if !FileTail.isEmpty(reservation.path) {
            let (bytes, offset) = FileTail.read(reservation.path, byteCount: SDPFile.byteLimit)
            let former = String(decoding: bytes, as: UTF8.self)
            if offset == 0, former == text { return }
            guard offset == 0, SDPFile.isOwn(former),
                former.split(separator: "\r\n").contains(owner[...])
                    || SDPFile.destination(in: former) == SDPFile.destination(in: text)
            else {
                throw .failure(
                    "\(reservation.path) exists and is not this channel's SDP file; remove it, or name another file"
                )
            }
        }
        try file.write(text)
    }

    /// The lines with the address and the port, without the TTL.
    private static func destination(in text: String) -> [Substring] {
        text.split(separator: "\r\n").filter { $0.hasPrefix("c=") || $0.hasPrefix("m=") }
            .map { $0.prefix { $0 != "/" } }
    }
}
