package import FreshetCore

/// Turns a live transport stream into the frames of its main tracks, for the browser feed, HLS, MP4 and RTMP.
package final class LiveFrameReader {
    /// How long a viewer waits for a track that the PMT lists and that has not begun.
    private static let startTimeoutMicroseconds: Int64 = 2_000_000

    private let reader: TransportStreamReader
    private let output: FrameWriter
    private var tracks = MainTracks()
    private var captions: CaptionReader?
    private var lastClock: Int64?

    /// A reader into `output`. If it `readsCaptions`, it passes their text on too.
    init(
        into output: FrameWriter, readsCaptions: Bool = true,
        startTimeoutMicroseconds: Int64 = LiveFrameReader.startTimeoutMicroseconds
    ) throws(StageError) {
        self.output = output
        captions = readsCaptions ? CaptionReader() : nil
        reader = TransportStreamReader(
            try FFmpeg.load(), name: "the stream", for: .live(hasSubtitles: readsCaptions),
            startTimeoutMicroseconds: startTimeoutMicroseconds)
    }

    /// A reader into `ring`, which outputs share.
    package convenience init(into ring: FrameRing) throws(StageError) {
        try self.init(into: ring.makeWriter())
    }

    /// Adds the stream's next bytes. Throws if the stream cannot be played, or what the output throws.
    package func append(_ bytes: UnsafeRawBufferPointer) throws(StageError) {
        try reader.append(bytes)
        try passEvents()
        if let guess = reader.takeGuess() { output.take(guess: guess) }
        guard reader.hasStarted, let clock = reader.clockMicroseconds,
            lastClock.map({ abs(clock - $0) > 200_000 }) ?? true
        else { return }
        lastClock = clock
        try output.advance(to: clock)
    }

    /// The stream has stalled: passes on all that is complete.
    package func flush() throws(StageError) {
        try reader.flush()
        try passEvents()
        try output.flush()
    }

    /// The stream has ended.
    package func finish() throws(StageError) {
        try reader.finish()
        try passEvents()
        try output.finish()
    }

    private func passEvents() throws(StageError) {
        for event in reader.popEvents() {
            if case .format = event {
                tracks.listing = (reader.pids, reader.hasOthers)
                tracks.hasUnidentifiedAudio = reader.hasUnidentifiedAudio
            }
            // The main tracks get other numbers, and the outputs other times.
            let text = try captions?.take(event)
            while let notice = captions?.notices.popLast() { try tracks.append(.notice(notice)) }
            try tracks.append(event)
            defer { tracks.events.removeAll(keepingCapacity: true) }
            for event in tracks.events { _ = try output.take(event) }
            if let text { output.take(captions: text) }
        }
    }
}
