internal import FreshetNet

/// What a receiver says when nothing comes: on which interface it listens, and how to find the cause.
struct SilenceAdvice {
    private struct Path {
        var url: StreamURL
        /// The interface that a group is joined on now; 0 if that is not known.
        var interfaceIndex: () -> UInt32
        var wasReported = false

        var place: String {
            guard url.address.isMulticast else { return "\(url.address)" }
            let name = NetworkInterface.numbered(interfaceIndex())?.name ?? url.interface
            return "\(url.address)" + (name.map { " on interface \($0)" } ?? "")
        }

        var command: String {
            let options = [url.interface.map { "interface=\($0)" }, url.source.map { "source=\($0.host)" }]
            let query = options.compactMap { $0 }.joined(separator: "&")
            return "freshet doctor '\(url)\(query.isEmpty ? "" : "?" + query)'"
        }
    }

    private var paths: [Int: Path] = [:]
    private var pending: Int?

    /// Direct path `path` listens at `url`.
    mutating func add(
        _ url: StreamURL, path: Int, _ options: ReceiveOptions, interfaceIndex: @escaping () -> UInt32
    ) {
        var url = url
        url.interface = url.interface ?? options.interface
        url.source = url.source ?? options.source
        paths[path] = Path(url: url, interfaceIndex: interfaceIndex)
    }

    /// The end of the message for a stream that never came.
    var timeoutAdvice: String {
        guard let path = paths[0] else { return "freshet doctor with the same URL finds the cause" }
        return "does its source send to \(path.place)? To find the cause, run \(path.command)"
    }

    /// `path` has been silent for some seconds. A group's first silence gets a notice.
    mutating func note(_ path: Int) {
        guard let silent = paths[path], silent.url.address.isMulticast, !silent.wasReported, pending == nil
        else { return }
        paths[path]?.wasReported = true
        pending = path
    }

    /// The notice that is due.
    @inline(__always)
    mutating func takeNotice() -> String? {
        guard let index = pending, let path = paths[index] else { return nil }
        pending = nil
        return "nothing has come to \(path.place); to find the cause, run \(path.command)"
    }
}
