import FreshetCore
import FreshetWire

/// Says in one line what an input has: its codecs, its picture size and its length.
enum InputSummary {
    /// So much of a transport stream is searched for its tables and its picture size.
    private static let searchedByteCount = 4 << 20
    /// FFmpeg's names for the stream types of ISO/IEC 13818-1 table 2-34, ATSC and Blu-ray.
    private static let streamTypes: [UInt8: String] = [
        0x01: "mpeg1video", 0x02: "mpeg2video", 0x03: "mpeg audio", 0x04: "mpeg audio", 0x0F: "aac",
        0x10: "mpeg4",
        0x11: "aac_latm", 0x1B: "h264", 0x24: "hevc", 0x81: "ac3", 0x82: "dts", 0x83: "truehd", 0x87: "eac3",
        0xEA: "vc1",
    ]
    /// The same for the descriptors of DVB (ETSI EN 300 468), which tell what private data is.
    private static let descriptors: [(tag: UInt8, name: String)] = [
        (0x6A, "ac3"), (0x7A, "eac3"), (0x7B, "dts"), (0x59, "dvb_subtitle"), (0x56, "dvb_teletext"),
    ]

    /// Such as "h264 1280x720, aac 48000 Hz stereo, 0:01:30 long".
    static func text(of tracks: [MediaTrack], length: Nanoseconds?) -> String {
        let codings = tracks.filter { !$0.isAttachedPicture }.map { track in
            let language = track.isPlayed ? nil : track.identity.language
            return (track.isKnown ? track.coding : track.ffmpeg.codecName(track.codec))
                + (language.map { " (\($0))" } ?? "")
        }
        return text(codings, length: length)
    }

    /// The same for a transport stream that passes as it is, for which FFmpeg is not loaded. Only a local file, at `path`,
    /// can be looked into.
    static func text(ofStreamAt path: String?, length: Nanoseconds?) -> String {
        let codings = path.flatMap { try? InputSummary.codings(ofStreamAt: $0) } ?? []
        return text(
            [codings.first.map { "MPEG-TS with \($0)" } ?? "MPEG-TS"] + codings.dropFirst(), length: length)
    }

    /// The same for a picture.
    static func text(ofPictureShownFor length: Nanoseconds?) -> String { text(["a picture"], length: length) }

    private static func text(_ codings: [String], length: Nanoseconds?) -> String {
        let rounded = length.map { ($0 + .milliseconds(500)).clockText + " long" }
        return (codings + [rounded].compactMap { $0 }).joined(separator: ", ")
    }

    /// Those of the main program.
    private static func codings(ofStreamAt path: String) throws(StageError) -> [String] {
        let file = try FileBytes(path: path)
        let (head, isWhole) = try MediaOpener.head(of: file)
        guard
            let input = TransportStreamInput(
                file, head: head, isHeadWhole: isWhole, name: path, indexing: nil)
        else { return [] }
        var piece = [UInt8](repeating: 0, count: 64 << 10)
        var framer = TSFramer()
        var search = Search()
        var reader = ProgramReader()
        var readCount = 0
        while search.size == nil, readCount < searchedByteCount {
            let count = piece.withUnsafeMutableBytes { (try? input.bytes.read(into: $0)) ?? 0 }
            if count == 0 { break }
            readCount += count
            framer.forEachPacket(in: piece.span.bytes.extracting(first: count)) {
                search.take($0, reader: &reader)
            }
        }
        return search.streams.map { stream in
            stream.name + (search.size.flatMap { stream.pid == search.video?.pid ? " \($0)" : nil } ?? "")
        }
    }

    /// Finds the streams of the main program, and the size of its video.
    private struct Search {
        private(set) var streams: [(pid: UInt16, name: String)] = []
        private(set) var video: (pid: UInt16, header: SequenceHeader)?
        private(set) var size: String?

        mutating func take(_ bytes: RawSpan, reader: inout ProgramReader) {
            guard let packet = TSPacket(parsing: bytes) else { return }
            if size == nil, let video, packet.pid == video.pid {
                let payload = bytes.extracting(packet.payloadOffset..<TSPacket.byteCount)
                size = video.header.pictureSize(in: payload).map { "\($0.width)x\($0.height)" }
            }
            if streams.isEmpty { reader.take(packet, bytes: bytes) { note($0) } }
        }

        private mutating func note(_ map: borrowing TableSection) {
            var listed = map.streams
            while let stream = listed.next() {
                var name = streamTypes[stream.streamType]
                for known in descriptors where name == nil {
                    Descriptors.forEach(known.tag, in: stream.descriptors) { _ in name = known.name }
                }
                streams.append((stream.pid, name ?? "another stream"))
                if video == nil, let header = SequenceHeader(streamType: stream.streamType) {
                    video = (stream.pid, header)
                }
            }
        }
    }
}
