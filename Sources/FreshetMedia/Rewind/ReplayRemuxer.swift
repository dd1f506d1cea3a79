import FreshetCore
import FreshetWire

/// Turns a channel's recording into CMAF chunks for one browser. It waits for the disk, and is for one thread at a time.
package final class ReplayRemuxer {
    /// What comes of the recording.
    package enum Output: Sendable {
        /// A new run begins.
        case header(ChunkHeader)
        /// A chunk, and when it was live, in Unix microseconds. These times never go back.
        case chunk(MediaChunk, time: Int64)
        /// A damaged or deleted part was left out.
        case skipped
        /// The recording has no more.
        case end
    }

    /// Gives chunks the times at which their keyframes have arrived.
    private struct Clock {
        /// The first chunk of audio alone has the time of a later frame.
        private static let toleranceTicks = PlayedTime.second / 10

        /// The keyframes that have been read and not written: their timestamps, and their Unix microseconds.
        private var keyframes: ArraySlice<(ticks: Int64, time: Int64)> = []
        private var offset: Int64?
        private var latest: Int64 = 0

        mutating func noteKeyframe(in bytes: RawSpan, at milliseconds: Int64) {
            // A segment begins with its tables.
            for start in stride(
                from: 0, through: bytes.byteCount - TSPacket.byteCount, by: TSPacket.byteCount)
            {
                let one = bytes.extracting(start..<start + TSPacket.byteCount)
                guard let packet = TSPacket(parsing: one),
                    let ticks = PESHeader(leniently: packet, bytes: one)?.time
                else { continue }
                return keyframes = keyframes.suffix(16) + [(ticks, milliseconds * 1000)]
            }
        }

        mutating func beginRun() { offset = nil }

        mutating func time(of chunk: MediaChunk) -> Int64 {
            let ticks = (chunk.sourceMicroseconds * 9 + 50) / 100 & (1 << 33 - 1)
            let match = keyframes.firstIndex {
                chunk.isKeyframe && abs(PlayedTime.step(from: $0.ticks, to: ticks)) <= Self.toleranceTicks
            }
            if let match {
                offset = keyframes[match].time - chunk.microseconds
                keyframes = keyframes[(match + 1)...]
            }
            let offset = offset ?? (keyframes.last?.time ?? latest) - chunk.microseconds
            self.offset = offset
            latest = max(latest, chunk.microseconds + offset)
            return latest
        }
    }

    private let transcoding: ChunkRemuxer.Transcoding
    private var reader: RecordingReader
    private var clock = Clock()
    private var outputs: [Output] = []
    private var isDone = false

    /// A remuxer from the keyframe before `time`, which is in Unix milliseconds.
    package init(of index: RewindIndex, from time: Int64, view: RewindView, transcodesAudio: Bool) {
        transcoding = transcodesAudio ? .audio : .off
        reader = RecordingReader(RecordingCursor(in: index, at: time, view: view))
    }

    /// Reads about a second of what `view` has, and returns what comes of that; `nil` when all is done.
    package func advance(view: RewindView) -> [Output]? {
        if isDone { return nil }
        reader.cursor.view = view
        let step = reader.cursor.next()
        if let step { read(step) } else { reader.finish() }
        if exchange(&reader.cursor.hasSkipped, with: false) { outputs.append(.skipped) }
        if step == nil {
            isDone = true
            outputs.append(.end)
        }
        return exchange(&outputs, with: [])
    }

    private func read(_ step: RecordingCursor.Step) {
        reader.read(step) { bytes in
            if step.entry.flags.contains(.keyframe) {
                clock.noteKeyframe(in: bytes.span.bytes, at: step.entry.start)
            }
        } makeWriter: { () throws(StageError) in
            try ChunkRemuxer.writers(transcoding: transcoding) { [weak self] in self?.add($0) }()
        }
    }

    private func add(_ output: ChunkRemuxer.Output) {
        switch output {
        // The live stream has had the same notices.
        case .notice: break
        case .chunk(let chunk): outputs.append(.chunk(chunk, time: clock.time(of: chunk)))
        case .header(let header):
            clock.beginRun()
            outputs.append(.header(header))
            // Such a run has no chunks, and the browser must ask for something else.
            if header.tracks.contains(where: { $0.codec == nil }) { isDone = true }
        }
    }
}
