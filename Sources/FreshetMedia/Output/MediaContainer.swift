import CFFmpeg
import FreshetCore

/// A container format that media is written in, and what it can carry.
struct MediaContainer {
    /// What `format=` calls it.
    let name: String
    /// libavformat's muxer.
    let muxerName: String
    /// Options for the muxer.
    let settings: [(name: String, value: String)]

    /// The containers that `format=` names, with the file name extensions that choose them.
    private static let table: [(container: MediaContainer, extensions: [String])] = [
        (.transportStream, ["ts", "mts", "m2t", "mpegts"]),
        (
            MediaContainer(
                name: "mkv", muxerName: "matroska", settings: [("cluster_time_limit", "500")]),
            ["mkv", "mka", "mks"]
        ),
        (
            MediaContainer(
                name: "webm", muxerName: "webm", settings: [("cluster_time_limit", "500")]
            ),
            ["webm"]
        ),
        (.fragmentedMP4, []),
        (MediaContainer(fragmented: "mp4", name: "mp4"), ["mp4", "m4v", "m4a"]),
        (MediaContainer(fragmented: "mov", name: "mov"), ["mov"]),
        (MediaContainer(name: "mp3", muxerName: "mp3", settings: []), ["mp3"]),
        (MediaContainer(name: "mp2", muxerName: "mp2", settings: []), ["mp2", "m2a"]),
        (MediaContainer(name: "aac", muxerName: "adts", settings: []), ["aac", "adts"]),
        (MediaContainer(name: "ac3", muxerName: "ac3", settings: []), ["ac3"]),
        (
            MediaContainer(name: "ogg", muxerName: "ogg", settings: [("page_duration", "100000")]),
            ["ogg", "opus", "oga"]
        ),
    ]

    /// MPEG-TS.
    static let transportStream = MediaContainer(
        name: "ts", muxerName: "mpegts", settings: [])
    /// MP4 that stays in fragments when it is complete.
    static let fragmentedMP4 = MediaContainer(fragmented: "mp4", name: "fragmented-mp4")

    /// With these, the end of such a file gets the index of an ordinary MP4, and its fragments become plain media data.
    /// With `delay_moov`, FFmpeg 7.1 would damage the file. The first fragment is therefore described by the header.
    static let hybridSettings = [
        (name: "movflags", value: "+default_base_moof+hybrid_fragmented"), (name: "use_editlist", value: "1"),
    ]

    /// MPEG-TS in the segments of HLS. Tables are needed only at the start of a segment.
    static let hls = MediaContainer(
        name: "HLS", muxerName: "mpegts", settings: [("pat_period", "60"), ("sdt_period", "60")])
    /// FLV as RTMP carries it.
    static let flv = MediaContainer(
        name: "RTMP", muxerName: "flv", settings: [("flvflags", "no_duration_filesize+no_sequence_end")])

    /// The names that `format=` takes.
    static var names: [String] { table.map(\.container.name) }

    /// The container that a file's name asks for by its extension; `nil` when it does not.
    static func ofFile(_ path: String) -> MediaContainer? {
        guard let wanted = fileExtension(of: path) else { return nil }
        return table.first { $0.extensions.contains(wanted) }?.container
    }

    private static func fileExtension(of path: String) -> String? {
        guard let dot = path.lastIndex(of: "."), !path[dot...].contains("/") else { return nil }
        return path[path.index(after: dot)...].lowercased()
    }

    /// The file extension of `path` when it promises a container that is not written here: a transport stream of that name
    /// would only puzzle its players.
    static func foreignExtension(of path: String) -> String? {
        fileExtension(of: path).flatMap { foreignExtensions.contains($0) ? $0 : nil }
    }

    private static let foreignExtensions: Set = [
        "3gp", "asf", "avi", "flac", "flv", "m3u8", "mpd", "mxf", "ogv", "rm", "vob", "wav", "wma", "wmv",
    ]

    /// True for MPEG-TS, also in the segments of HLS.
    var isTransportStream: Bool { muxerName == "mpegts" }
    /// True when AAC may stay in LATM. HLS players decode only ADTS.
    var keepsLATM: Bool { isTransportStream && name != MediaContainer.hls.name }
    /// True for MP4 and QuickTime.
    var isMP4: Bool { muxerName == "mp4" || muxerName == "mov" }
    /// True when a ``FragmentStart`` looks after its fragments.
    var isFragmented: Bool { ["mp4", "mov", MediaContainer.fragmentedMP4.name].contains(name) }
    /// True when a file of it ends with ``hybridSettings``.
    var isHybrid: Bool {
        isFragmented && name != MediaContainer.fragmentedMP4.name && FFmpegVersion.writesHybridMP4
    }
    /// True for a container that is one audio stream and nothing else.
    var isElementary: Bool { ["mp3", "mp2", "adts", "ac3"].contains(muxerName) }
    /// True for a container that is written without video.
    var isAudioOnly: Bool { isElementary || muxerName == "ogg" }
    /// True when a display matrix is written; Matroska's muxer does so since FFmpeg 6.1.
    var keepsRotation: Bool {
        isMP4 || (["matroska", "webm"].contains(muxerName) && CFFMPEG_MATROSKA_KEEPS_ROTATION != 0)
    }
    /// True when AAC is written in ADTS frames.
    var usesADTS: Bool { isTransportStream || muxerName == "adts" }

    /// True when the container can carry `track` without re-encoding.
    func carries(_ track: MediaTrack) -> Bool {
        if track.isAttachedPicture { return false }
        // LATM goes into other containers as plain AAC.
        let codec = track.codec == AV_CODEC_ID_AAC_LATM && !keepsLATM ? AV_CODEC_ID_AAC : track.codec
        if codec == AV_CODEC_ID_AAC, usesADTS, track.aacFraming != .adts {
            return (track.inBandConfiguration ?? AudioSpecificConfig(track.extradata))?.fitsADTS == true
        }
        if name == MediaContainer.hls.name, track.isAudio {
            return MediaContainer.hlsAudioCodecs.contains(codec)
        }
        if isTransportStream { return MediaContainer.transportStreamCodecs.contains(codec.rawValue) }
        if let own = MediaContainer.audioCodecs[muxerName] { return own.contains(codec.rawValue) }
        if MediaContainer.refusedCodecs[muxerName]?.contains(codec.rawValue) == true { return false }
        if MediaContainer.taggedCodecs.contains(codec) { return false }
        // MP4 has no object type for MPEG-2.5 audio.
        if muxerName == "mp4", codec == AV_CODEC_ID_MP3, track.parameters.pointee.sample_rate < 16000 {
            return false
        }
        if muxerName == "flv", codec == AV_CODEC_ID_MP3 {
            return [11025, 22050, 44100, 48000].contains(track.parameters.pointee.sample_rate)
        }
        if muxerName == "flv", track.isAudio { return codec == AV_CODEC_ID_AAC }
        let muxer = track.ffmpeg.calls.av_guess_format(muxerName, nil, nil)
        return track.ffmpeg.calls.avformat_query_codec(muxer, codec, -1) == 1
            && (!track.isPlayed || writesHeader(for: track))
    }

    /// True when the muxer really takes `track`. Matroska's claims every codec, and others some that they then refuse.
    private func writesHeader(for track: MediaTrack) -> Bool {
        guard ["matroska", "mp4", "mov"].contains(muxerName) else { return true }
        let unseekable = MediaContainer(
            name: "", muxerName: muxerName, settings: isMP4 ? MediaContainer.fragmentedMP4.settings : [])
        defer { track.ffmpeg.forgetLog() }
        guard let trial = try? OutputContainer(track.ffmpeg, unseekable, into: MuxedBuffer()),
            (try? trial.addStream(track, pid: 0)) != nil
        else { return false }
        return (try? trial.begin(settings: [], metadata: [], examples: [])) != nil
    }

    /// Video whose pixel format only its own container's tag states, so that a copy could not be decoded.
    private static let taggedCodecs = [AV_CODEC_ID_RAWVIDEO, AV_CODEC_ID_UTVIDEO]

    /// The audio that HLS players take in MPEG-TS.
    private static let hlsAudioCodecs = [
        AV_CODEC_ID_AAC, AV_CODEC_ID_MP2, AV_CODEC_ID_MP3, AV_CODEC_ID_AC3, AV_CODEC_ID_EAC3,
    ]

    /// What `avformat_query_codec` accepts, and the muxer then refuses or writes wrongly.
    private static let refusedCodecs: [String: Set<UInt32>] = [
        "mp4": [AV_CODEC_ID_TRUEHD.rawValue],
        "flv": [AV_CODEC_ID_MPEG4.rawValue, AV_CODEC_ID_H263.rawValue],
        "matroska": Set(
            [
                AV_CODEC_ID_QTRLE, AV_CODEC_ID_ATRAC3, AV_CODEC_ID_COOK, AV_CODEC_ID_RA_288,
                AV_CODEC_ID_SIPR, AV_CODEC_ID_RV10, AV_CODEC_ID_RV20, AV_CODEC_ID_RV30,
            ].map(\.rawValue)),
        "mov": Set(
            [
                AV_CODEC_ID_VP8, AV_CODEC_ID_VP9, AV_CODEC_ID_AV1, AV_CODEC_ID_FLAC, AV_CODEC_ID_OPUS,
                AV_CODEC_ID_VORBIS, AV_CODEC_ID_TRUEHD,
            ].map(\.rawValue)),
    ]

    /// What is known of muxers of which `avformat_query_codec` says nothing, or says it in codes of their own.
    private static let audioCodecs: [String: Set<UInt32>] = [
        "mp3": [AV_CODEC_ID_MP3.rawValue],
        "ogg": [AV_CODEC_ID_OPUS.rawValue, AV_CODEC_ID_VORBIS.rawValue, AV_CODEC_ID_FLAC.rawValue],
    ]

    /// What libavformat writes to a transport stream with a stream type of its own. (It writes anything else
    /// too, as private data that nobody can play; AV1 and VP9 have no settled mapping.)
    private static let transportStreamCodecs: Set<UInt32> = Set(
        [
            AV_CODEC_ID_MPEG1VIDEO, AV_CODEC_ID_MPEG2VIDEO, AV_CODEC_ID_MPEG4, AV_CODEC_ID_H264,
            AV_CODEC_ID_HEVC,
            AV_CODEC_ID_CAVS, AV_CODEC_ID_DIRAC, AV_CODEC_ID_VC1, AV_CODEC_ID_MP2, AV_CODEC_ID_MP3,
            AV_CODEC_ID_AAC,
            AV_CODEC_ID_AAC_LATM, AV_CODEC_ID_AC3, AV_CODEC_ID_EAC3, AV_CODEC_ID_DTS, AV_CODEC_ID_TRUEHD,
            AV_CODEC_ID_OPUS, AV_CODEC_ID_S302M, AV_CODEC_ID_DVB_SUBTITLE, AV_CODEC_ID_DVB_TELETEXT,
            AV_CODEC_ID_ARIB_CAPTION, AV_CODEC_ID_SMPTE_KLV, AV_CODEC_ID_TIMED_ID3,
        ].map(\.rawValue))
}

extension MediaContainer {
    /// MP4 or QuickTime in fragments of half a second. Each is complete when it is written, so a file can be read up to
    /// there whatever happens.
    private init(fragmented muxerName: String, name: String) {
        self.init(
            name: name, muxerName: muxerName,
            settings: [("movflags", "+delay_moov+default_base_moof"), ("frag_duration", "500000")])
    }

    /// The container that `format=` calls `name`.
    init(named name: String) throws(StageError) {
        let wanted = name == "fmp4" ? "fragmented-mp4" : name
        guard let found = MediaContainer.table.first(where: { $0.container.name == wanted }) else {
            throw .usage(
                "no container is called '\(name)'; there are " + MediaContainer.names.joined(separator: ", "))
        }
        self = found.container
    }
}
