import CFFmpeg
import FreshetCore

/// Gives the frames of a live input with the timestamps that a ``LiveClock`` has corrected, and reports the corrections.
final class LiveReader: FrameReader {
    /// Microseconds between two notices.
    private static let noticeInterval: Int64 = 10_000_000

    private let reader: FrameReader
    private let name: String
    private let isRealTime: Bool
    private var clock: LiveClock?
    private var tracks: [MediaTrack] = []
    /// The clock's number for each track. A track that replaces another keeps its number.
    private var numbers: [Int] = []
    private var nextNumber = 0
    private var notices: [String] = []
    private var nextNotice: Int64 = 0
    private var correctionCount = 0

    /// A reader of the frames of `reader`, whose input messages call `name`.
    init(_ reader: FrameReader, name: String, isRealTime: Bool) {
        self.reader = reader
        self.isRealTime = isRealTime
        self.name = name
    }

    override var usedOptions: Set<String>? { reader.usedOptions }
    override var isEndless: Bool { reader.isEndless }

    /// How many faults were corrected since the last call.
    func takeCorrectionCount() -> Int {
        defer { correctionCount = 0 }
        return correctionCount
    }

    override func next() throws(StageError) -> FrameEvent? {
        if !notices.isEmpty { return .notice(notices.removeFirst()) }
        let start = SilenceTimeout.now() / 1000
        let event = try reader.next()
        let arrival = SilenceTimeout.now() / 1000
        if case .format(let format) = event { return .format(begin(format)) }
        if case .frame(let sample) = event { correct(sample, arrival: arrival, wait: arrival - start) }
        return event
    }

    private func begin(_ format: MediaFormat) -> MediaFormat {
        if clock == nil {
            clock = LiveClock(isTransportStream: format.medium.mayJump, isRealTime: isRealTime)
        }
        numbers = format.predecessors(in: tracks).map { predecessor in
            if let predecessor { return numbers[predecessor] }
            nextNumber += 1
            return nextNumber
        }
        tracks = format.tracks
        var medium = format.medium
        medium.startMicroseconds += clock?.shift ?? 0
        return MediaFormat(format.entries, medium)
    }

    private func correct(_ sample: Sample, arrival: Int64, wait: Int64) {
        let (track, packet, number) = (tracks[sample.track], sample.packet, numbers[sample.track])
        let (ffmpeg, base) = (track.ffmpeg, track.timeBase)
        if track.isPlayed, !track.isAttachedPicture {
            let duration = track.isAudio ? max(0, packet.pointee.duration) : 0
            _ = clock?.place(
                ffmpeg.calls.av_rescale_q(packet.pointee.dts, base, .microseconds), track: number,
                audioDuration: ffmpeg.calls.av_rescale_q(duration, base, .microseconds), arrival: arrival,
                wait: wait)
            if track.isVideo, let scale = clock?.scale(ofTrack: number), scale != 1 {
                func scaled(_ ticks: Int64) -> Int64 { Int64(max(0, min(1e15, Double(ticks) * scale))) }
                packet.pointee.pts = packet.pointee.dts + scaled(packet.pointee.pts - packet.pointee.dts)
                packet.pointee.duration = scaled(packet.pointee.duration)
            }
        }
        ffmpeg.move(packet, in: base, by: clock?.shift ?? 0, .microseconds)
        guard let corrections = clock?.corrections, !corrections.isEmpty else { return }
        clock?.corrections = []
        correctionCount += corrections.count
        guard arrival >= nextNotice else { return }
        nextNotice = arrival + LiveReader.noticeInterval
        notices = corrections.map { "\(name): \(describe($0))" }
    }

    private func describe(_ correction: LiveClock.Correction) -> String {
        func kind(_ number: Int) -> String {
            numbers.firstIndex(of: number).map { tracks[$0].kindName } ?? "track"
        }
        switch correction {
        case .step(let track, let size):
            return
                "the \(kind(track)) timestamps jumped \(size < 0 ? "back" : "forward") by \(abs(size) / 1000) ms; "
                + "the jump is removed"
        case .rate(let track, let rate):
            return "the \(kind(track)) timestamps run at \(Int((rate * 100).rounded())) % of real time; "
                + "they are corrected by the frames' arrival"
        case .skew(let track, let size):
            return
                "the \(kind(track)) was \(abs(size) / 1000) ms \(size < 0 ? "behind" : "ahead of") the other tracks; "
                + "it is moved back in step"
        }
    }
}
