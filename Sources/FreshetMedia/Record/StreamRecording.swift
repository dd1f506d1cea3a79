import CFFmpeg
import FreshetCore

/// Writes a line of bytes to a file as they come: a transport stream stays what it is, bit for bit.
final class StreamRecording {
    /// How long the files and the recording are.
    struct Options {
        var segmentMicroseconds: Int64 = 0
        var durationNanoseconds: Int64 = 0
    }

    /// True once `durationNanoseconds` of the stream are in: by its own time, or by arrival where it tells none.
    // Unchecked exclusivity here and below: touched by the stage's own thread only.
    @exclusivity(unchecked) private(set) var isComplete = false
    private let options: Options
    private let files: RecordingFiles
    private let writer = GatheredWriter()
    /// `nil` from ``finish()`` until the next packet.
    @exclusivity(unchecked) private var file: FileOutput?
    @exclusivity(unchecked) private var cutter: StreamCutter
    /// The cutter only measures the duration, since the recording has neither segments nor a limit.
    private let isUncut: Bool
    @exclusivity(unchecked) private var begun: Instant?
    @exclusivity(unchecked) private var fileBegun: Instant?
    @exclusivity(unchecked) private var latest = Instant.zero
    /// Where the file stands in the recording.
    private var startMicroseconds: Int64 = 0

    /// Makes the first file.
    init(_ options: Options, files: RecordingFiles) throws(StageError) {
        self.options = options
        self.files = files
        file = try files.next()
        let segment = options.segmentMicroseconds > 0 ? options.segmentMicroseconds : nil
        cutter = StreamCutter(lengthMicroseconds: segment)
        isUncut = segment == nil && !files.hasIndex && options.durationNanoseconds == 0
    }

    /// When ``flush()`` is due; `nil` when nothing waits to be written.
    var deadline: Instant? { writer.deadline }

    /// Writes the bytes of one packet.
    func write(_ packet: borrowing Packet, now: Instant) throws(StageError) {
        if begun == nil { begun = now }
        if fileBegun == nil { fileBegun = now }
        latest = now
        if hasEnough() {
            isComplete = true
            return
        }
        var file = try openFile()
        let bytes = packet.unsafeBytes
        if isUncut { measure(bytes) }
        guard !isUncut, bytes.count % TransportStreamProbe.packetByteCount == 0 else {
            if !writer.add(bytes, now: now) { try writer.append(bytes, to: file, now: now) }
            return
        }
        var written = 0
        for place in stride(from: 0, to: bytes.count, by: TransportStreamProbe.packetByteCount) {
            let one = UnsafeRawBufferPointer(
                rebasing: bytes[place..<place + TransportStreamProbe.packetByteCount])
            let isCut = cutter.cutsBefore(one)
            if hasEnough() {
                isComplete = true
                return try writer.append(
                    UnsafeRawBufferPointer(rebasing: bytes[written..<place]), to: file, now: now)
            }
            guard isCut else { continue }
            try writer.append(UnsafeRawBufferPointer(rebasing: bytes[written..<place]), to: file, now: now)
            written = place
            file = try beginNextFile(now: now)
        }
        try writer.append(UnsafeRawBufferPointer(rebasing: bytes[written...]), to: file, now: now)
    }

    /// Shows the cutter the packets that begin a frame or a table, and all packets until it has found a frame.
    private func measure(_ bytes: UnsafeRawBufferPointer) {
        let size = TransportStreamProbe.packetByteCount
        let needsAll = cutter.playedMicroseconds == nil
        for place in stride(from: 0, through: bytes.count - size, by: size)
        where needsAll || bytes[place + 1] & 0x40 != 0 {
            _ = cutter.cutsBefore(UnsafeRawBufferPointer(rebasing: bytes[place..<place + size]))
        }
    }

    /// Everything that was asked for is in.
    @inline(__always)
    private func hasEnough() -> Bool {
        if options.durationNanoseconds == 0 { return false }
        if let played = cutter.playedMicroseconds { return played * 1000 >= options.durationNanoseconds }
        return (latest - (begun ?? latest)).count >= options.durationNanoseconds
    }

    /// Hands what waits to the system.
    func flush() throws(StageError) { if let file { try writer.flush(to: file) } }

    /// Completes the file. A later packet begins the next one.
    func finish() throws(StageError) {
        cutter.cutAtOutage()
        try complete()
    }

    private func openFile() throws(StageError) -> FileOutput {
        if let file { return file }
        let next = try files.next()
        file = next
        return next
    }

    private func beginNextFile(now: Instant) throws(StageError) -> FileOutput {
        try complete()
        let file = try openFile()
        fileBegun = now
        // Each file is playable alone: it begins with the tables that say what is in it.
        try writer.append(cutter.tables, to: file, now: now)
        return file
    }

    /// Lists the file: in the stream's own time, by arrival where that tells nothing.
    private func complete() throws(StageError) {
        try flush()
        guard let file = file.take() else { return }
        let played = cutter.playedMicroseconds.map { max(0, $0 - startMicroseconds) }
        let span = played ?? (latest - (fileBegun ?? latest)).count / 1000
        fileBegun = nil
        try files.add(file, startMicroseconds: startMicroseconds, durationMicroseconds: span)
        startMicroseconds += span
    }
}
