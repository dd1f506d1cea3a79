internal import FreshetCore
internal import FreshetMedia
internal import Synchronization

/// The stream as HLS: a playlist and its newest segments, in memory.
final class LiveHLS: RemuxThread, @unchecked Sendable {
    /// Segments stay a little after the playlist has dropped them, for clients that have an older one.
    private static let keptCount = LiveRemuxer.listedSegmentCount + 3
    /// FFmpeg holds a segment until its end, which is the next keyframe.
    private static let segmentByteLimit = 64 << 20

    private struct Files {
        var playlist: [UInt8]?
        var segments: [(name: String, bytes: [UInt8])]
        var nextNumber: Int
    }

    private let files: Mutex<Files>
    /// Bytes read since the last segment; touched by the thread only.
    private var pendingByteCount = 0

    /// A remuxer of `source` whose first segment has `firstNumber`. It serves the segments of `earlier` too.
    init(of source: BroadcastRing, firstNumber: Int, after earlier: LiveHLS?) {
        // The earlier thread may still add a segment, which no client has seen.
        let kept = earlier?.files.withLock { $0.segments.dropLast($0.nextNumber - firstNumber) } ?? []
        files = Mutex(Files(segments: Array(kept), nextNumber: firstNumber))
        super.init(of: source) { thread throws(StageError) in
            try LiveRemuxer.run(thread, as: .hls(firstNumber: firstNumber))
        }
    }

    /// The playlist; `nil` before the first segment is complete.
    var playlist: [UInt8]? { files.withLock { $0.playlist } }

    /// The number of the segment that is not complete yet.
    var nextNumber: Int { files.withLock { $0.nextNumber } }

    /// The segment called `name`, while it is kept.
    func segment(_ name: String) -> [UInt8]? {
        files.withLock { $0.segments.first { $0.name == name }?.bytes }
    }

    override func read(into buffer: UnsafeMutableRawBufferPointer) -> Int {
        guard pendingByteCount < LiveHLS.segmentByteLimit else {
            fail(.failure("there was no keyframe in \(LiveHLS.segmentByteLimit >> 20) MiB"))
            return 0
        }
        let count = super.read(into: buffer)
        pendingByteCount += count
        return count
    }

    override func write(file name: String, _ bytes: [UInt8]) {
        pendingByteCount = 0
        files.withLock { files in
            if name.hasSuffix(".m3u8") {
                files.playlist = bytes
                return
            }
            files.segments.append((name, bytes))
            files.nextNumber += 1
            if files.segments.count > LiveHLS.keptCount { files.segments.removeFirst() }
        }
    }
}
