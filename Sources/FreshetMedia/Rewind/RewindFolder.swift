package import FreshetCore
import FreshetThreads
import Glibc

/// The folder of a channel's own recording for `rewind`. Its file `keep` says how long the segments are kept, so they also
/// expire after the channel or its setting has gone.
package struct RewindFolder: Sendable {
    private static let segmentDigits = String(repeating: "[0-9]", count: 9)
    /// A disk keeps a twentieth of its size free, or so many bytes if that is less.
    private static let reserveLimit = 2 << 30

    private let path: String

    /// The folder at `path`, which need not exist.
    package init(path: String) { self.path = path }

    func contains(_ file: String) -> Bool { Folder.containing(file) == path }

    /// The recording of a channel that can be rewound by `window`.
    package func recording(window: Nanoseconds) -> Recorder.Options {
        var options = Recorder.Options(path: path.replacing("%", with: "%%") + "/%09d.ts")
        options.segment = min(max(window / 10, .seconds(2)), .seconds(60))
        options.keepsExisting = true
        return options
    }

    /// Creates it for this user alone, to keep segments for `window`.
    package func create(window: Nanoseconds) throws(StageError) {
        try Folder.create(for: path)
        guard mkdir(path, 0o700) == 0 || errno == EEXIST else { throw .cannotWrite(path) }
        let seconds = (window.count + 999_999_999) / 1_000_000_000
        if keptSeconds == seconds { return }
        try FileOutput(OutputReservation(path: path + "/keep", policy: .init(noOverwrite: false)))
            .write(text: "\(seconds)\n")
    }

    private var keptSeconds: Int64? {
        let digits = FileTail.read(path + "/keep", byteCount: 12).bytes.dropLast()
        return Int64(String(decoding: digits, as: UTF8.self))
    }

    /// Deletes the old segments of the folders two levels below the paths that begin with `prefix`, and the oldest others
    /// while their disk is nearly full. It waits for the disk.
    package static func expireAll(below prefix: String) -> (hasSegments: Bool, lacksSpace: Bool) {
        var oldest: [(time: Int64, path: String)] = []
        for file in Glob.paths(matching: Glob.literal(prefix) + "*/*/keep") {
            oldest += RewindFolder(path: Folder.containing(file)).expire()
        }
        var lacksSpace = false
        for (_, segment) in oldest.sorted(by: <) where isNearlyFull(segment) {
            lacksSpace = remove(segment) || lacksSpace
        }
        return (!oldest.isEmpty, lacksSpace)
    }

    /// Deletes its old segments. Returns the oldest of the others, or all of them if the disk is nearly full.
    private func expire() -> [(time: Int64, path: String)] {
        guard let seconds = keptSeconds else { return [] }
        let earliest = WallClock.milliseconds - seconds * 1000
        let segments = Glob.paths(matching: "\(Glob.literal(path))/\(Self.segmentDigits).ts").sorted()
        var kept: [(time: Int64, path: String)] = []
        for segment in segments {
            guard let time = stat.of(segment)?.modificationMilliseconds else { continue }
            if time < earliest, Self.remove(segment) { continue }
            kept.append((time, segment))
            if !Self.isNearlyFull(segment) { break }
        }
        return kept
    }

    private static func remove(_ segment: String) -> Bool {
        if WriterLock.isHeld(path: segment) { return false }
        Sidecar.remove(of: segment)
        return unlink(segment) == 0
    }

    private static func isNearlyFull(_ path: String) -> Bool {
        var status = statvfs()
        guard statvfs(path, &status) == 0 else { return false }
        let blockSize = Int(status.f_frsize)
        return Int(status.f_bavail) * blockSize < min(Int(status.f_blocks) * blockSize / 20, reserveLimit)
    }
}
