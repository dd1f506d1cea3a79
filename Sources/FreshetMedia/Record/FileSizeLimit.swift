/// How large a recording's file may grow. The margins leave space for a GOP, and for the index at a container's end.
struct FileSizeLimit {
    private static let marginLimit: Int64 = 256 << 20

    let byteCount: Int64

    /// From this size on, a file ends at the next keyframe.
    var soft: Int64 { byteCount - margin }
    /// From this size on, it ends at once.
    var hard: Int64 { byteCount - margin / 4 }

    private var margin: Int64 { min(byteCount / 4, Self.marginLimit) }

    /// Why a recording goes on in another file, for the user.
    var reason: String { "a file can have at most \(RecordedFile.sizeText(byteCount)) here" }
}
