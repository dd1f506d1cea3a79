import CFFmpeg
import FreshetCore
import FreshetWire

/// Writes a stream of bytes to a file as they come: a transport stream stays what it is, bit for bit.
final class StreamRecording {
    /// How long the files and the recording are.
    struct Options {
        var segmentMicroseconds: Int64 = 0
        /// Segments end by the local clock.
        var isAligned = false
        var durationNanoseconds: Int64 = 0
        var isListed = false
        var sidecars: SidecarRecorder?
    }

    /// A longer time between two packets is a pause of the input.
    private static let longestArrivalStep = Nanoseconds.seconds(2)

    /// True once `durationNanoseconds` of the stream are in: by its own time, or by arrival where it tells none.
    // Unchecked exclusivity here and below: touched by the stage's own thread only.
    @exclusivity(unchecked) private(set) var isComplete = false
    private let options: Options
    private let disk: RecordingDisk
    /// `nil` from ``finish()`` until the next packet.
    @exclusivity(unchecked) private var file: QueuedFile?
    @exclusivity(unchecked) private var cutter: StreamCutter
    @exclusivity(unchecked) private var sidecars: SidecarRecorder?
    @exclusivity(unchecked) private var alignment: SegmentAlignment?
    /// The recording has neither segments nor a limit, so the cutter only measures the duration.
    private let isUnlimited: Bool
    /// The file is nearly as large as it may be.
    @exclusivity(unchecked) private var isFull = false
    @exclusivity(unchecked) private var begun: Instant?
    @exclusivity(unchecked) private var fileBegun: Instant?
    @exclusivity(unchecked) private var latest = Instant.zero
    /// Where the file stands in the recording.
    private var startMicroseconds: Int64 = 0

    /// A recording that has written nothing.
    init(_ options: Options, disk: RecordingDisk) {
        self.options = options
        self.disk = disk
        let segment = options.segmentMicroseconds > 0 ? options.segmentMicroseconds : nil
        var cutter = StreamCutter(lengthMicroseconds: options.isAligned ? nil : segment)
        cutter.alwaysEnds = true
        cutter.findsKeyframes = options.sidecars != nil
        sidecars = options.sidecars
        self.cutter = cutter
        alignment = options.isAligned ? segment.map(SegmentAlignment.init) : nil
        isUnlimited = segment == nil && !options.isListed && options.durationNanoseconds == 0
    }

    /// Writes the bytes of one packet.
    func write(_ packet: borrowing Packet, now: Instant) {
        if begun == nil { begun = now }
        if fileBegun == nil {
            fileBegun = now
        } else if now != latest {
            cutter.noteArrival(after: min(now - latest, StreamRecording.longestArrivalStep))
        }
        latest = now
        if hasEnough() { return end() }
        let bytes = packet.unsafeBytes
        sidecars?.begin(packet, now: now)
        var file = fileWithSpace(for: bytes.count, now: now)
        disk.enterGaps(
            in: file, at: file.byteCount == 0 ? 0 : (cutter.playedMicroseconds ?? 0) - startMicroseconds)
        if alignment?.hasPassed() == true || sidecars?.hasClockStepped == true { cutter.requestCut() }
        let isUncut = isUnlimited && !isFull
        if isUncut { measure(bytes) }
        guard !isUncut, bytes.count % TSPacket.byteCount == 0 else {
            return file.append(bytes)
        }
        var written = 0
        for offset in stride(from: 0, to: bytes.count, by: TSPacket.byteCount) {
            let one = UnsafeRawBufferPointer(
                rebasing: bytes[offset..<offset + TSPacket.byteCount])
            let isCut = cutter.cutsBefore(one)
            if hasEnough() {
                end()
                return file.append(UnsafeRawBufferPointer(rebasing: bytes[written..<offset]))
            }
            guard isCut else {
                sidecars?.take(one, at: file.byteCount + Int64(offset - written), of: file, cutter: cutter)
                continue
            }
            file.append(UnsafeRawBufferPointer(rebasing: bytes[written..<offset]))
            written = offset
            file = beginNextFile(now: now)
            sidecars?.take(one, at: 0, of: file, cutter: cutter)
        }
        file.append(UnsafeRawBufferPointer(rebasing: bytes[written...]))
    }

    /// Shows the cutter the packets that begin a frame or a table, and all packets until it has found a frame.
    private func measure(_ bytes: UnsafeRawBufferPointer) {
        let size = TSPacket.byteCount
        let needsAll = cutter.playedMicroseconds == nil
        for offset in stride(from: 0, through: bytes.count - size, by: size)
        where needsAll || bytes[offset + 1] & 0x40 != 0 {
            _ = cutter.cutsBefore(UnsafeRawBufferPointer(rebasing: bytes[offset..<offset + size]))
        }
    }

    private func end() {
        isComplete = true
        disk.ledger.close()
    }

    /// Everything that was asked for is in.
    @inline(__always)
    private func hasEnough() -> Bool {
        if options.durationNanoseconds == 0 { return false }
        if let played = cutter.playedMicroseconds { return played * 1000 >= options.durationNanoseconds }
        return (latest - (begun ?? latest)).count >= options.durationNanoseconds
    }

    /// Completes the file. A later packet begins the next one.
    func finish() {
        cutter.cutAtOutage()
        sidecars?.interrupt()
        complete()
    }

    /// The open file, or a new one that follows `microseconds` of the one before.
    private func openFile(after microseconds: Int64? = nil) -> QueuedFile {
        if let file { return file }
        let reason = exchange(&isFull, with: false) ? disk.sizeLimit.reason : nil
        let next = disk.makeFile(after: microseconds, sidecar: sidecars?.beginSegment(), reason: reason)
        file = next
        _ = alignment?.hasPassed()
        return next
    }

    /// The open file, or the next one if that cannot take `byteCount` more bytes. Near its limit, a cut is due.
    private func fileWithSpace(for byteCount: Int, now: Instant) -> QueuedFile {
        let file = openFile()
        let size = file.byteCount + Int64(byteCount)
        let limit = disk.sizeLimit
        guard size >= limit.soft, file.byteCount > 0 else { return file }
        isFull = true
        cutter.requestCut()
        guard size >= limit.hard else { return file }
        cutter.noteCut()
        return beginNextFile(now: now)
    }

    private func beginNextFile(now: Instant) -> QueuedFile {
        let start = startMicroseconds
        complete()
        let file = openFile(after: startMicroseconds - start)
        fileBegun = now
        // Each file is playable alone: it begins with the tables that say what is in it.
        cutter.tables.withUnsafeBytes(file.append)
        return file
    }

    /// Lists the file: in the stream's own time, by arrival where that tells nothing.
    private func complete() {
        guard let file = file.take() else { return }
        sidecars?.end(file)
        let played = cutter.playedMicroseconds.map { max(0, $0 - startMicroseconds) }
        let duration = played ?? (latest - (fileBegun ?? latest)).count / 1000
        fileBegun = nil
        disk.complete(file, startMicroseconds: startMicroseconds, durationMicroseconds: duration)
        startMicroseconds += duration
    }
}
