internal import FreshetCore
internal import FreshetNet
internal import FreshetOverlay
internal import FreshetWire

/// An announced stream, with URLs that are built from checked parts. Only ``title`` and ``format`` are a stranger's text.
package struct AnnouncedStream: Sendable {
    /// Its title; may be empty.
    package let title: String
    /// `MP2T` for MPEG-TS, or else the RTP encoding name or payload type.
    package let format: String
    /// The address of the host that announces it.
    package let announcer: String
    /// The interface by which the announcement came.
    package let interface: String
    /// Where it is sent, as VLC writes it: `rtp://@GROUP:PORT`, `udp://SOURCE@GROUP:PORT`. `nil` for a tree alone.
    package let playerURL: String?
    /// The `freshet://` URL of its relay tree, without tokens.
    package let joinURL: String?
    /// The stream's group; `nil` if it is not sent to one.
    private let group: SocketAddress?
    /// Where it is sent, as Freshet writes it.
    private let directURL: String

    /// The RTP encoding name of an encrypted stream. Plain players do not know it, and so do not try to play it.
    static let encryptedFormat = "X-FRESHET"

    /// The stream of `entry`.
    init(_ entry: SessionDirectory.Entry) {
        let stream = entry.description
        title = stream.name
        let name = stream.encodingName.uppercased()
        format = name.isEmpty ? "RTP/\(stream.payloadType)" : name
        announcer = SocketAddress(entry.announcer).host
        interface = entry.interface
        var tree = try? stream.freshetURL.map(ControlURL.init)
        tree?.token = ""
        tree?.sourceToken = ""
        joinURL = tree?.description
        let address = SocketAddress(stream.address.text, port: stream.port)
        group = address?.isMulticast == true && stream.transport != .tree ? address : nil
        let scheme = [.rtp: "rtp", .udp: "udp", .tree: "freshet"][stream.transport] ?? ""
        let endpoint = address?.description ?? "\(stream.address.text):\(stream.port)"
        let source = group == nil ? nil : stream.sources.first.flatMap { SocketAddress($0, port: 0) }
        let sender = source.map { $0.family == .ipv6 ? "[\($0.host)]" : $0.host } ?? ""
        playerURL = stream.transport == .tree ? nil : "\(scheme)://\(sender)@\(endpoint)"
        // Of an announced rtp:// URL, only the signer is used.
        let signer = try? stream.freshetURL.flatMap { url in
            let parts = try URLParts(url)
            return try parts.options().first { $0.key == "signer" }.map { try parts.signer(String($0.value)) }
        }
        let options = [source.map { "source=" + $0.host }, signer.map { "signer=" + $0 }].compactMap { $0 }
        directURL = "\(scheme)://\(endpoint)" + (options.isEmpty ? "" : "?" + options.joined(separator: "&"))
    }

    /// The URL that Freshet opens: the tree's, or else the destination.
    package var url: String { joinURL ?? directURL }

    /// True for MPEG-TS in a multicast group.
    package var isPlayable: Bool { format == "MP2T" && group != nil }

    /// ``url`` with `options`, which replace those of the announcement. A group is joined on the interface that the
    /// announcement came by. Throws for a stream that Freshet cannot receive.
    func source(options: [(key: String, value: Substring)]) throws(StageError) -> String {
        let isKnown = ["MP2T", AnnouncedStream.encryptedFormat].contains(format)
        guard joinURL != nil || isKnown && group != nil else {
            let reason =
                isKnown
                ? "is sent to \(directURL), which is no multicast group" : "is \(format) in RTP, not MPEG-TS"
            throw .failure("'\(title)' \(reason); try VLC or FFmpeg")
        }
        var all =
            try URLParts(url).options().filter { own in !options.contains { $0.key == own.key } } + options
        if joinURL == nil, let group, !all.contains(where: { $0.key == "interface" }),
            group.family == .ipv6 || NetworkInterface.routing(to: group)?.name != interface
        {
            all.append(("interface", interface[...]))
        }
        let query = all.map { "\($0.key)=\($0.value)" }.joined(separator: "&")
        return url.prefix { $0 != "?" } + (query.isEmpty ? "" : "?" + query)
    }
}
