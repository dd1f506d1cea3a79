import CFFmpeg
import FreshetCore
import FreshetWire

/// What libavformat makes of a transport stream's tables: each stream's codec, language and role.
///
/// It is shown nothing but the tables. With the streams themselves, it would hold back all frames while it probes one
/// that it does not know.
struct StreamListing {
    /// An elementary stream.
    struct Stream {
        /// libavformat's number.
        let index: Int
        let pid: UInt16
        /// The PID of its program's PCR.
        let clockPID: UInt16
        /// As much of its coding as the PMT tells.
        let track: MediaTrack

        /// True where the PMT names no codec.
        var isUnidentified: Bool { track.codec == AV_CODEC_ID_NONE || track.codec == AV_CODEC_ID_BIN_DATA }
    }

    /// libavformat finds the packet size in its first 8 KB.
    private static let nullPacketCount = 64
    /// The stream type of AAC in LATM (ISO/IEC 13818-1 table 2-34), which libavformat leaves to its probing.
    private static let latmType: UInt32 = 0x11

    /// The streams, in the order of the PMTs.
    private(set) var streams: [Stream] = []
    let container: InputContainer

    /// The listing of `maps`. `probed` has the codecs that were found by content, by PID.
    init(_ ffmpeg: FFmpeg, of maps: ProgramMaps, probed: [UInt16: AVCodecID], name: String) throws(StageError)
    {
        var options = InputContainer.Options(url: "", name: name)
        options.formatName = "mpegts"
        options.isLocal = true
        options.isProbed = false
        let packets =
            maps.packets + repeatElement(TSPacket.nullBytes, count: StreamListing.nullPacketCount).joined()
        container = try InputContainer(ffmpeg, options, bytes: ReplayedBytes(packets, then: MediaBytes()))
        // Opening stops at the first PMT.
        _ = try container.read()
        let programs = InputProgram.all(of: container.context, ffmpeg)
        for index in 0..<Int(container.context.pointee.nb_streams) {
            guard let stream = container.context.pointee.streams[index],
                let parameters = stream.pointee.codecpar
            else { continue }
            let pid = UInt16(truncatingIfNeeded: stream.pointee.id)
            if let codec = probed[pid]
                ?? (parameters.pointee.codec_tag == StreamListing.latmType ? AV_CODEC_ID_AAC_LATM : nil)
            {
                parameters.pointee.codec_id = codec
                parameters.pointee.codec_type = ffmpeg.calls.avcodec_get_type(codec)
            }
            let clockPID = programs.first { $0.streams.contains(index) }?.clockPID ?? TSPacket.nullPID
            streams.append(
                Stream(index: index, pid: pid, clockPID: clockPID, track: try MediaTrack(ffmpeg, stream)))
        }
    }
}
