import FreshetCore
import FreshetWire

/// Reads files that have no record of their gaps, and finds those by continuity counters and timestamps.
///
/// Files of MPEG-TS that are read one after the other count as one stream.
final class FileScan {
    private let finder = GapFinder()
    private var mark = RecordMark()
    /// How long the file has played, in microseconds.
    private var played: Int64?

    /// The file at `path`, with its duration and its gaps. Throws unless it has video or audio.
    func read(_ path: String) throws(StageError) -> RecordedFile {
        let bytes = try FileBytes(path: path)
        let (head, isWhole) = try MediaOpener.head(of: bytes)
        mark = RecordMark()
        played = nil
        finder.expectedCause = finder.hasAudio ? .deleted : nil
        if let stream = TransportStreamInput(
            bytes, head: head, isHeadWhole: isWhole, name: path, indexing: nil)
        {
            try read(stream.bytes)
        } else {
            var options = Demuxer.Options(url: "file:" + path, name: path)
            options.isLocal = true
            finder.restart()
            finder.expectedCause = nil
            read(try Demuxer(FFmpeg.load(), options))
        }
        enterFindings()
        guard let played else { throw .failure("\(path) has no video and no audio") }
        return mark.file(at: path, byteCount: bytes.byteCount ?? 0, duration: .microseconds(played))
    }

    private func read(_ bytes: MediaBytes) throws(StageError) {
        let buffer = UnsafeMutableRawBufferPointer.allocate(
            byteCount: 1024 * TSPacket.byteCount, alignment: 64)
        defer { buffer.deallocate() }
        var framer = TSFramer()
        var cutter = StreamCutter(lengthMicroseconds: nil)
        var lastStep: Int64 = 0
        while case let count = try bytes.read(into: buffer), count > 0 {
            let read = UnsafeRawBufferPointer(rebasing: buffer[..<count])
            framer.forEachPacket(in: read.bytes) { packet in
                finder.take(packet)
                enterFindings()
                guard played == nil || packet.uint8(at: 1) & 0x40 != 0 else { return }
                _ = packet.withUnsafeBytes { cutter.cutsBefore($0) }
                if let now = cutter.playedMicroseconds, now > played ?? now {
                    lastStep = now - (played ?? now)
                }
                played = cutter.playedMicroseconds
                if played ?? 0 > 0 { finder.expectedCause = nil }
            }
        }
        // The last frame lasts about as long as the one before.
        played? += min(lastStep, 1_000_000)
        if !framer.isAtBoundary { finder.note(.cut, length: 0) }
    }

    private func read(_ demuxer: Demuxer) {
        var timeline = Timeline()
        var format = demuxer.format
        var first: Int64?
        do throws(StageError) {
            while let event = try demuxer.next() {
                finder.take(event)
                enterFindings()
                if let next = event.format {
                    format = next
                    timeline.begin(next)
                }
                guard case .frame(let sample) = event, format.tracks[sample.track].movesClock else {
                    continue
                }
                let placement = timeline.locate(sample)
                first = first ?? placement.decode
                played = max(played ?? 0, placement.decode + placement.duration - (first ?? 0))
            }
            if demuxer.isCutShort { finder.note(.cut, length: 0) }
        } catch { finder.note(.cut, length: 0) }
    }

    @inline(__always)
    private func enterFindings() {
        guard !finder.findings.isEmpty else { return }
        for finding in exchange(&finder.findings, with: []) {
            _ = mark.add(RecordingGap(finding, at: (played ?? 0) / 1000))
        }
    }
}
