import CLinux
import Glibc

/// An extended attribute of a channel's segment, with what its bytes cannot tell when its sidecar is rebuilt.
struct RewindMark {
    private static let attribute = "user.freshet.rewind"

    /// When its first and its last packet have arrived, in Unix milliseconds.
    var start: Int64
    var end: Int64
    /// The channel has needed no token for all of that time.
    var isOpen: Bool
    var channel: String
    /// How many bytes of the segment it tells of, as it was read.
    private(set) var byteCount: Int64 = 0

    init(start: Int64, end: Int64, isOpen: Bool, channel: String) {
        (self.start, self.end, self.isOpen, self.channel) = (start, end, isOpen, channel)
    }

    /// The channel of the file at `path`, also if it has grown since it was marked.
    static func channel(of path: String) -> String? { RewindMark(of: path, byteCount: 0)?.channel }

    /// Marks the file at `path`, which has `byteCount` bytes. With 0, the mark tells only its start and its channel.
    func write(to path: String, byteCount: Int64) {
        let text = "\(byteCount) \(start) \(end) \(isOpen ? "open" : "closed") \(channel)"
        setxattr(path, Self.attribute, text, text.utf8.count, 0)
    }
}

extension RewindMark {
    /// The mark of the file at `path`; `nil` when it has none, or has grown since.
    init?(of path: String, byteCount: Int64) {
        let fields = SegmentMark.read(Self.attribute, of: path, fieldCount: 5)
        guard !fields.isEmpty, Int64(fields[0]) ?? -1 >= byteCount, let start = Int64(fields[1]),
            let end = Int64(fields[2]), 0 <= start, start <= end, end < RewindView.latestTime
        else { return nil }
        self.init(start: start, end: end, isOpen: fields[3] == "open", channel: fields[4])
        self.byteCount = Int64(fields[0]) ?? 0
    }
}
