import CFFmpeg
import FreshetCore

/// What a sequence of coded frames consists of.
enum FrameEvent {
    /// The tracks of the frames from here on.
    case format(MediaFormat)
    case frame(Sample)
    /// Something to tell the user.
    case notice(String)

    var format: MediaFormat? { if case .format(let format) = self { format } else { nil } }
    var isFrame: Bool { if case .frame = self { true } else { false } }

    /// Takes the format or frame that `packet` carries; `nil` when it carries neither.
    static func take(from packet: inout Packet, _ ffmpeg: FFmpeg) -> FrameEvent? {
        if let format = MediaFormat.attached(to: packet) { return .format(format) }
        if let (attachment, _) = packet.unsafeDetach() {
            return .frame(Sample(owning: attachment.assumingMemoryBound(to: AVPacket.self)))
        }
        // Another branch of a tee has the same frame.
        guard let shared = packet.unsafeAttachment?.assumingMemoryBound(to: AVPacket.self) else { return nil }
        return Sample(ffmpeg, copying: shared).map(FrameEvent.frame)
    }
}

/// Gives coded frames, a format first.
class FrameReader {
    /// The next event, waiting for it if need be; `nil` at the end.
    func next() throws(StageError) -> FrameEvent? { nil }
    /// The names of FFmpeg's options that the input has taken; `nil` while inputs are still to be opened.
    var usedOptions: Set<String>? { nil }
    /// True for one input that states no duration.
    var isEndless: Bool { false }
    /// The length that one input states, in microseconds.
    var statedMicroseconds: Int64? { nil }
    /// FFmpeg's name for the container of one input.
    var formatName: String { "" }
    /// How many streams of subtitles one input has, whether they are selected or not.
    var subtitleCount: Int { 0 }
    /// Set when one input has failed, and goes on if it is opened again with this.
    var playlistRestart: PlaylistRestart? { nil }
    /// Says how the input's data arrives, before the first event is read. That decides how frames are interleaved.
    func setDelivery(_ delivery: Delivery) {}
}

/// Takes coded frames, a format first.
class FrameWriter {
    /// Takes one event; false when no more are wanted.
    func take(_ event: FrameEvent) throws(StageError) -> Bool { true }
    /// Takes a picture of a live stream that is probably whole. It comes again as an event when that is known.
    func take(guess: TrackFrame) {}
    /// Takes the captions of a live stream, when they have changed and after each keyframe.
    func take(captions: [CaptionTrack]) {}
    /// The PCR of a live stream has reached `microseconds` of the frames' clock.
    func advance(to microseconds: Int64) throws(StageError) {}
    /// A live stream has stalled. More events may follow.
    func flush() throws(StageError) {}
    /// There are no more events.
    func finish() throws(StageError) {}

    /// Takes the events of `reader` and finishes. What came before a failure is completed.
    final func takeAll(of reader: FrameReader) throws(StageError) {
        do throws(StageError) {
            while let event = try reader.next(), try take(event) {}
        } catch {
            try? finish()
            throw error
        }
        try finish()
    }
}

/// Passes each event to a closure.
final class ClosureWriter: FrameWriter {
    private let body: (FrameEvent) throws(StageError) -> Void
    private let end: () throws(StageError) -> Void
    private let captions: ([CaptionTrack]) -> Void

    init(
        finish: @escaping () throws(StageError) -> Void = {}, captions: @escaping ([CaptionTrack]) -> Void,
        _ body: @escaping (FrameEvent) throws(StageError) -> Void
    ) {
        self.body = body
        self.captions = captions
        end = finish
    }

    convenience init(
        finish: @escaping () throws(StageError) -> Void = {},
        _ body: @escaping (FrameEvent) throws(StageError) -> Void
    ) {
        self.init(finish: finish, captions: { _ in }, body)
    }

    override func finish() throws(StageError) { try end() }
    override func take(captions: [CaptionTrack]) { self.captions(captions) }

    override func take(_ event: FrameEvent) throws(StageError) -> Bool {
        try body(event)
        return true
    }
}

/// Puts events into the packets of a pipeline.
struct FramePacker {
    private let ffmpeg: FFmpeg
    private var format: MediaFormat?
    /// The time of the last video or audio frame, which subtitles and data are given too.
    private var clock: MediaTime?

    init(_ ffmpeg: FFmpeg) { self.ffmpeg = ffmpeg }

    /// True when ``put(_:into:context:)`` may be called.
    static func canPut(into output: borrowing PacketBatch, context: borrowing StageContext) -> Bool {
        !output.isFull && context.pool.freeCount > 0
    }

    /// Appends `event` to `output`, a frame with its decoding time as `mediaTime`; reports a notice.
    mutating func put(_ event: FrameEvent, into output: inout PacketBatch, context: inout StageContext) {
        if case .notice(let text) = event { return context.report(.notice(text)) }
        guard var packet = context.allocate() else { return }
        packet.info.arrival = context.now
        if case .format(let format) = event {
            self.format = format
            format.attach(to: &packet)
        } else if case .frame(let sample) = event, let track = format?.tracks[sample.track] {
            let own = MediaTime(
                ticks: ffmpeg.calls.av_rescale_q(sample.packet.pointee.dts, track.timeBase, .ticks27M))
            if track.movesClock { clock = own }
            packet.info.mediaTime = clock ?? own
            packet.info.flags.insert(.hasMediaTime)
            if sample.isKeyframe { packet.info.flags.insert(.isKeyframe) }
            context.counters.add(.packetsOut)
            context.counters.add(.bytesOut, sample.bytes.count)
            sample.attach(to: &packet)
        }
        output.append(packet)
    }
}
