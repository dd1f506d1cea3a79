import CLinux
import FreshetCore
import Glibc

/// An extended attribute of a recorded file, with its time of day and its gaps. Times are in milliseconds.
///
/// It is written when the file begins and at each gap, so it also tells of a file that no index lists, and after a crash.
struct RecordMark: Sendable {
    private static let attribute = "user.freshet.record"
    /// A file's further gaps extend the last one.
    private static let gapLimit = 1000
    /// So many fit into the attributes of most file systems.
    private static let markedGapLimit = 50

    /// Tells one run of a recorder from another, and the file's place in that, from 1.
    var run: UInt32 = 0
    var number = 1
    /// When it begins, in Unix time; `nil` for an input that was not live.
    var time: Int64?
    var gaps: [RecordingGap] = []
    /// `nil` until the file is complete.
    var end: (byteCount: Int64, duration: Int64)?

    /// Adds `gap`, or merges it with the last one, which is then returned as it was.
    mutating func add(_ gap: RecordingGap) -> RecordingGap? {
        guard let last = gaps.last,
            gaps.count == Self.gapLimit
                || gap.isLoss == last.isLoss && gap.from - last.to < RecordingGap.mergeDistance
        else {
            gaps.append(gap)
            return nil
        }
        gaps[gaps.count - 1].extend(by: gap)
        return last
    }

    /// The file at `path`, which has this mark, `byteCount` bytes and this `duration`.
    func file(at path: String, byteCount: Int64, duration: Nanoseconds) -> RecordedFile {
        RecordedFile(
            path: path, byteCount: byteCount, duration: duration, time: time, gaps: gaps, hasRecord: true)
    }

    private func text(gapCount: Int) -> String {
        var shown = Array(gaps.prefix(gapCount))
        for gap in gaps.dropFirst(shown.count) { shown[shown.count - 1].extend(by: gap) }
        let numbers: [Int64?] = [Int64(run), Int64(number), time, end?.byteCount, end?.duration]
        return numbers.map { $0.map { "\($0)" } ?? "-" }.joined(separator: " ") + " " + shown.words
    }

    /// Marks the file at `path`. A file system without such attributes has no marks.
    func write(to path: String) {
        // With blocks of 1 KiB, ext4 has room for fewer gaps.
        for count in [Self.markedGapLimit, 8] {
            let text = text(gapCount: count)
            if setxattr(path, Self.attribute, text, text.utf8.count, 0) == 0 || gaps.count <= 8 { return }
        }
    }
}

extension RecordMark {
    /// The mark of the file at `path`; `nil` when it has none, or no longer has `byteCount` bytes as it had at its end.
    init?(of path: String, byteCount: Int64) {
        let fields = SegmentMark.read(Self.attribute, of: path, fieldCount: 6)
        guard !fields.isEmpty, let run = UInt32(fields[0]), let number = UInt32(fields[1]),
            Int64(fields[3]) ?? byteCount == byteCount, let gaps = [RecordingGap](words: fields[5])
        else { return nil }
        let time = Int64(fields[2]).flatMap { (0..<RewindView.latestTime).contains($0) ? $0 : nil }
        let end = Int64(fields[4]).flatMap { (0..<1 << 40).contains($0) ? (byteCount, $0) : nil }
        self.init(run: run, number: Int(number), time: time, gaps: gaps, end: end)
    }
}
