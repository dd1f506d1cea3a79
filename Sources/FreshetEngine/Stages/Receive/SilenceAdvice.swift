internal import FreshetCore
internal import FreshetNet

/// What a receiver says when nothing comes: on which interface it listens, and how to find the cause.
struct SilenceAdvice {
    private struct Path {
        var url: StreamURL
        /// The membership that a group has now.
        var membership: () -> MulticastMembership?
        /// When the path was last found silent.
        var lastSilence: Instant?
        var wasHeldElsewhere = false

        var endpoint: String {
            guard url.address.isMulticast else { return "\(url.address)" }
            let name = NetworkInterface.numbered(membership()?.interfaceIndex ?? 0)?.name ?? url.interface
            return "\(url.address)" + (name.map { " on interface \($0)" } ?? "")
        }

        var command: String {
            let options = [url.interface.map { "interface=\($0)" }, url.source.map { "source=\($0.host)" }]
            let query = options.compactMap { $0 }.joined(separator: "&")
            return "freshet doctor '\(url)\(query.isEmpty ? "" : "?" + query)'"
        }
    }

    /// A silence is noted every 3 s while it lasts, so a note after this long belongs to a new one.
    private static let newSilenceInterval = Nanoseconds.seconds(4)

    private var paths: [Int: Path] = [:]
    private var notices: [String] = []

    /// Direct path `path` listens at `url`.
    mutating func add(
        _ url: StreamURL, path: Int, _ options: ReceiveOptions,
        membership: @escaping () -> MulticastMembership?
    ) {
        var url = url
        url.interface = url.interface ?? options.interface
        url.source = url.source ?? options.source
        paths[path] = Path(url: url, membership: membership)
    }

    /// The address of `path`, with the interface of a group.
    func endpoint(of path: Int) -> String? { paths[path]?.endpoint }

    /// The end of the message for a stream that never came.
    var timeoutAdvice: String {
        guard let path = paths[0] else { return "freshet doctor with the same URL finds the cause" }
        return "does its source send to \(path.endpoint)? To find the cause, run \(path.command)"
    }

    /// `path` has been silent for some seconds. A group's first silence gets a notice, and so does the first in which
    /// joining again has no effect.
    mutating func note(_ path: Int, now: Instant) {
        guard let silent = paths[path], silent.url.address.isMulticast else { return }
        paths[path]?.lastSilence = now
        if let last = silent.lastSilence {
            if now - last < SilenceAdvice.newSilenceInterval { return }
        } else {
            notices.append(
                "nothing has come to \(silent.endpoint) for some seconds; to find the cause, run \(silent.command)"
            )
        }
        guard !silent.wasHeldElsewhere, silent.membership()?.isHeldElsewhere == true else { return }
        paths[path]?.wasHeldElsewhere = true
        notices.append(
            "cannot join \(silent.endpoint) again while another process of this host holds the group; "
                + "a switch that has forgotten it needs a querier")
    }

    /// The next notice that is due.
    @inline(__always)
    mutating func takeNotice() -> String? { notices.isEmpty ? nil : notices.removeFirst() }
}
