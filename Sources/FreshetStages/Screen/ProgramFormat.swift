package import FreshetCore
import FreshetWire

/// Follows the tracks of a transport stream's main program, and the size of its picture.
package struct ProgramFormat: Sendable {
    /// As the last sequence header has said.
    package private(set) var pictureSize: PictureSize?
    /// False for a program that is known to have no video.
    package private(set) var mayHaveVideo = true
    private var reader = ProgramReader()
    /// A hash of the PIDs and types of the audio and video.
    private var tracks: UInt64?
    private var video: (pid: UInt16, header: SequenceHeader?)?
    /// The first audio track.
    private(set) var audioPID: UInt16?
    var videoPID: UInt16? { video?.pid }

    /// A reader that has seen nothing.
    package init() {}

    /// Takes whole TS packets. Returns true if the program has other audio or video tracks from now on.
    package mutating func take(_ bytes: RawSpan) -> Bool {
        let former = tracks
        for offset in stride(from: 0, through: bytes.byteCount - TSPacket.byteCount, by: TSPacket.byteCount) {
            let whole = bytes.extracting(offset..<offset + TSPacket.byteCount)
            guard let packet = TSPacket(parsing: whole) else { continue }
            readTables(packet, whole)
            guard packet.pid == video?.pid, packet.flags.contains(.startsUnit) else { continue }
            let payload = whole.extracting(packet.payloadOffset..<TSPacket.byteCount)
            guard let start = PESHeader(parsing: payload)?.headerByteCount, start < payload.byteCount else {
                continue
            }
            pictureSize =
                video?.header?.pictureSize(in: payload.extracting(start..<payload.byteCount)) ?? pictureSize
        }
        return former != nil && tracks != former
    }

    private mutating func readTables(_ packet: TSPacket, _ bytes: RawSpan) {
        var found = (tracks: tracks, video: video, audioPID: audioPID)
        reader.take(packet, bytes: bytes) { map in
            found = (0, nil, nil)
            var streams = map.streams
            while let stream = streams.next() {
                guard stream.mayBePlayed else { continue }
                let track = UInt64(stream.pid) << 8 | UInt64(stream.streamType)
                found.tracks = (found.tracks ?? 0) &* 1_000_003 &+ track
                if !stream.isVideo { found.audioPID = found.audioPID ?? stream.pid }
                guard stream.isVideo, found.video == nil else { continue }
                found.video = (stream.pid, SequenceHeader(streamType: stream.streamType))
            }
        }
        tracks = found.tracks
        video = found.video
        audioPID = found.audioPID
        mayHaveVideo = tracks == nil || video != nil
    }
}
