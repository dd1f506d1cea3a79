/// What the `health` stage has found in a transport stream.
package struct StreamHealth: Sendable {
    /// Its errors.
    package var counts: HealthCounts
    /// The programs that it lists now.
    package var programs: [ProgramSummary]

    /// By default, that of a stream which has not begun.
    package init(counts: HealthCounts = HealthCounts(), programs: [ProgramSummary] = []) {
        (self.counts, self.programs) = (counts, programs)
    }

    /// True when frames arrive, and the first video of each program, or without one its first audio, is scrambled.
    package var isScrambled: Bool {
        let findings = programs.compactMap { program in
            let begun = program.tracks.filter { $0.isScrambled != nil }
            return (begun.first(where: \.isVideo) ?? begun.first)?.isScrambled
        }
        return !findings.isEmpty && !findings.contains(false)
    }
}

/// A program of a transport stream, as its PAT and PMT describe it.
package struct ProgramSummary: Equatable, Sendable {
    /// An elementary stream.
    package struct Track: Equatable, Sendable {
        package let pid: UInt16
        /// FFmpeg's name for its audio or video codec; `nil` for subtitles, data and what is unknown.
        package let codec: String?
        /// The size of its pictures, once a keyframe has given it.
        package var size: PictureSize?
        /// Whether its last PES packet was scrambled; `nil` before the first.
        package var isScrambled: Bool?

        fileprivate var isVideo: Bool {
            ["mpeg1video", "mpeg2video", "mpeg4", "h264", "hevc", "vvc"].contains(codec)
        }

        /// A track whose pictures have not been seen.
        package init(pid: UInt16, codec: String?) { (self.pid, self.codec) = (pid, codec) }
    }

    package let number: UInt16
    package let mapPID: UInt16
    package var clockPID: UInt16?
    /// Empty until its PMT has come.
    package var tracks: [Track] = []

    /// A program whose PMT has not come.
    package init(number: UInt16, mapPID: UInt16) { (self.number, self.mapPID) = (number, mapPID) }
}

/// The size of a video's pictures after cropping, in luma samples.
package struct PictureSize: Equatable, Sendable {
    package let width: Int
    package let height: Int

    /// `nil` unless both are between 1 and 65,535.
    package init?(width: Int, height: Int) {
        guard (1...0xFFFF).contains(width), (1...0xFFFF).contains(height) else { return nil }
        (self.width, self.height) = (width, height)
    }
}
