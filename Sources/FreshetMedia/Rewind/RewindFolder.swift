package import FreshetCore
import Glibc

/// The folder of a channel's own recording for `rewind`. Its file `keep` says how long the segments are kept, so they also
/// expire after the channel or its setting has gone.
package struct RewindFolder: Hashable, Sendable {
    private static let segmentDigits = String(repeating: "[0-9]", count: 9)
    /// A disk keeps a twentieth of its size free, or so many bytes if that is less.
    private static let reserveLimit = 2 << 30

    /// Where it is. Its last name is that of the channel.
    package let path: String

    /// The folder at `path`, which need not exist.
    package init(path: String) { self.path = path }

    /// The length of the segments of a channel that can be rewound by `window`.
    package static func segment(for window: Nanoseconds) -> Nanoseconds {
        min(max(window / 10, .seconds(2)), .seconds(60))
    }

    func contains(_ file: String) -> Bool { Folder.containing(file) == path }

    /// The recording of a channel that can be rewound by `window`.
    package func recording(window: Nanoseconds) -> Recorder.Options {
        var options = Recorder.Options(path: path.replacing("%", with: "%%") + "/%09d.ts")
        options.segment = Self.segment(for: window)
        options.retention.age = window
        options.keepsExisting = true
        return options
    }

    /// Creates it for this user alone.
    package func create() throws(StageError) {
        try Folder.create(for: path)
        guard mkdir(path, 0o700) == 0 || errno == EEXIST else { throw .cannotWrite(path) }
    }

    /// The paths of its segments, oldest first.
    var segmentPaths: [String] {
        Glob.paths(matching: "\(Glob.literal(path))/\(Self.segmentDigits).ts").sorted()
    }

    /// How long its segments are kept. Without the file, that is the longest limit in their marks.
    var savedAge: Nanoseconds? {
        ageInFile ?? segmentPaths.compactMap { SegmentMark(of: $0)?.ageLimit }.max()
    }

    private var ageInFile: Nanoseconds? {
        let digits = FileTail.read(path + "/keep", byteCount: 11).bytes.dropLast()
        return UInt32(String(decoding: digits, as: UTF8.self)).map { .seconds(Int64($0)) }
    }

    /// Writes the file `keep`, unless that has `age`.
    func save(age: Nanoseconds) throws(StageError) {
        let seconds = (age.count + 999_999_999) / 1_000_000_000
        if ageInFile == .seconds(seconds) { return }
        // The recorder makes a folder that was deleted like any other.
        if ageInFile == nil { chmod(path, 0o700) }
        try FileOutput(OutputReservation(path: path + "/keep", policy: .replace)).write(text: "\(seconds)\n")
    }

    /// True when its disk has too little free space.
    var isNearlyFull: Bool {
        var status = statvfs()
        guard statvfs(path, &status) == 0 else { return false }
        let blockSize = Int(status.f_frsize)
        return Int(status.f_bavail) * blockSize
            < min(Int(status.f_blocks) * blockSize / 20, Self.reserveLimit)
    }
}
