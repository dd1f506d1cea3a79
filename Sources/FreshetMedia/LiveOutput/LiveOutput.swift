import CFFmpeg
package import FreshetCore

/// One output of a ``FrameRing``: its position there, and the muxer that it feeds. One thread uses it at a time.
package final class LiveOutput {
    /// True once it transcodes, which takes too long for a thread that outputs share.
    package private(set) var needsThread = false
    private let transcodes: (MediaFormat) -> Bool
    private let ring: FrameRing
    private let cursor: FrameRing.Cursor
    private var writer: FrameWriter
    /// Makes the writer again after a wrong guess; `nil` for an output that takes no guesses.
    private var remake: (() -> FrameWriter)?
    /// The decoding time of the guess that was written last, until its picture has come.
    private var guessed: Int64?
    private var format: MediaFormat?
    private var hasReportedSkip = false

    /// An output into `writer`, from the newest keyframe of `ring` or from the start of its history.
    /// `transcodes` says for which formats the writer does.
    init(
        of ring: FrameRing, inThePast: Bool = false, into writer: FrameWriter,
        transcodes: @escaping (MediaFormat) -> Bool = { _ in false }
    ) {
        self.transcodes = transcodes
        self.ring = ring
        self.writer = writer
        cursor = ring.makeCursor(inThePast: inThePast)
    }

    /// An output that takes pictures as soon as they are probably whole. If one was not, it starts again at the newest
    /// keyframe, with another writer that `make` gives, and guesses no more.
    convenience init(guessingFrom ring: FrameRing, make: @escaping () -> FrameWriter) {
        self.init(of: ring, into: make())
        remake = make
    }

    /// For how long the frames play that it has not yet written.
    package var backlog: Nanoseconds { .microseconds(cursor.backlogMicroseconds) }

    /// When the frame that was written last has reached the channel.
    package var arrival: Instant { cursor.arrival }

    /// What a call of ``writeNext(waiting:)`` came to.
    package enum Progress { case written, idle, ended }

    /// Writes the ring's next frame, after waiting up to `timeout` for one.
    package func writeNext(waiting timeout: Nanoseconds = .zero) throws(StageError) -> Progress {
        switch ring.next(cursor, waiting: timeout) {
        case nil: return .idle
        case .clock(let microseconds): try writer.advance(to: microseconds)
        case .captions(let tracks): writer.take(captions: tracks)
        case .stall: try writer.flush()
        case .guess(let sample, let format):
            guard remake != nil, guessed == nil else { break }
            guessed = sample.packet.pointee.dts
            if try !write(sample, of: format) { return try end() }
        case .frame(let sample, let format):
            if sample.track == 0, let guessed = guessed.take() {
                if !sample.confirmsGuess || sample.packet.pointee.dts != guessed { try restart() }
                break
            }
            if try !write(sample, of: format) { return try end() }
        case .end: return try end()
        }
        return .written
    }

    private func end() throws(StageError) -> Progress {
        try writer.finish()
        return .ended
    }

    private func restart() throws(StageError) {
        guard let remake = remake.take() else { return }
        if !cursor.hasSkipped {
            _ = try writer.take(
                .notice(
                    "a picture was passed on before its end, so the stream starts again at the last keyframe; "
                        + "each picture now waits for the next one"))
        }
        writer = remake()
        format = nil
        ring.restart(cursor)
    }

    private func write(_ sample: Sample, of next: MediaFormat) throws(StageError) -> Bool {
        if cursor.hasSkipped, !hasReportedSkip {
            hasReportedSkip = true
            _ = try writer.take(.notice("this machine is too slow for it, so frames are left out"))
        }
        if next !== format {
            format = next
            needsThread = needsThread || transcodes(next)
            guard try writer.take(.format(next)) else { return false }
        }
        let copy = try sample.copy(next.tracks[sample.track].ffmpeg)
        copy.arrival = arrival
        return try writer.take(.frame(copy))
    }
}
