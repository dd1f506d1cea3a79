import CFFmpeg
import FreshetCore

/// The one program of a transport stream that is made of frames. libavformat's muxer cannot change its streams, so each
/// PMT version is written by a new one; this keeps what must go on from one to the next.
final class TransportStreamProgram {
    /// How to write it.
    struct Options {
        /// Bits per second of a constant rate; 0 for as many as the frames take.
        var muxRate = 0
        /// How far the PCR runs ahead of decoding, in microseconds.
        var delayMicroseconds: Int64 = 100_000
        /// The longest time between two PCRs at a variable rate, in microseconds; `nil` for one at each frame.
        var clockIntervalMicroseconds: Int64?
        /// The service's name; "" keeps the medium's own.
        var serviceName = ""
        /// True for a program of one video and one audio track, whose PIDs never change.
        var hasFixedPIDs = false

        /// True for a stream of variable rate that is sent by its PCR.
        var isClocked: Bool { muxRate == 0 && clockIntervalMicroseconds != nil }
    }

    /// A service descriptor holds 252 bytes of both names (ETSI EN 300 468 §6.2.33), their character tables included.
    private static let nameByteLimit = 200
    private static let providerByteLimit = 48

    /// Where the muxers write.
    var input: MuxedBytes { splicer }
    /// The name for the next PMT version; see ``Options/serviceName``.
    var serviceName: String
    private let options: Options
    private let splicer: Splicer
    private let scheduler: ConstantRateScheduler?
    private var versionCount = 0
    private var trackPIDs = TrackPIDs()
    /// The service's number stays that of the first medium.
    private var serviceID: Int?

    /// A program that is written to `bytes`.
    init(_ options: Options, into bytes: MuxedBytes) {
        self.options = options
        serviceName = options.serviceName
        let interval = options.isClocked ? options.clockIntervalMicroseconds : nil
        let filler = interval.map {
            ClockFiller(intervalMicroseconds: $0, delayMicroseconds: options.delayMicroseconds)
        }
        scheduler =
            options.muxRate > 0
            ? options.clockIntervalMicroseconds.map {
                ConstantRateScheduler(muxRate: options.muxRate, clockIntervalMicroseconds: $0, into: bytes)
            } : nil
        splicer = Splicer(muxRate: options.muxRate, filler: filler, into: scheduler ?? bytes)
    }

    /// Writes what is still held, after the last muxer has ended.
    func finish() { scheduler?.finish() }

    /// The PIDs of the program's `tracks`, of which some may have stopped.
    func pids(of tracks: [MediaTrack]) -> [Int32] {
        options.hasFixedPIDs ? tracks.map { $0.isVideo ? 0x100 : 0x101 } : trackPIDs.assign(tracks)
    }

    /// Sets up `output` as the muxer of the next PMT version, and gives its options and metadata.
    func beginVersion(
        of medium: MediaFormat.Medium, in output: OutputContainer
    ) -> (settings: NamedValues, metadata: NamedValues, notice: String?) {
        let context = output.context
        context.pointee.max_delay = Int32(clamping: options.delayMicroseconds)
        context.pointee.flags |= AVFMT_FLAG_FLUSH_PACKETS
        // A shift of its own would be another for each muxer.
        context.pointee.avoid_negative_ts = Int32(AVFMT_AVOID_NEG_TS_DISABLED)
        splicer.begin(
            playedPIDs: output.streams.filter(\.track.isPlayed).map { UInt16(truncatingIfNeeded: $0.pid) })
        let id = serviceID ?? max(1, medium.serviceID ?? 1)
        serviceID = id
        var settings = [
            ("pcr_period", "20"), ("tables_version", String(versionCount % 32)),
            ("mpegts_service_id", String(id)),
        ]
        versionCount += 1
        if options.muxRate > 0 { settings.append(("muxrate", String(options.muxRate))) }
        let own =
            medium.metadata.value("service_name")
            ?? medium.metadata.last { $0.name.lowercased() == "title" }?.value
        let name = serviceName.isEmpty ? own ?? "Service01" : serviceName
        let short = TransportStreamProgram.prefix(of: name, byteLimit: TransportStreamProgram.nameByteLimit)
        let provider = TransportStreamProgram.prefix(
            of: medium.metadata.value("service_provider") ?? "Freshet",
            byteLimit: TransportStreamProgram.providerByteLimit)
        return (
            settings, [("service_name", short), ("service_provider", provider)],
            short == name
                ? nil : "the title is too long for a service name: it is cut to \(short.utf8.count) bytes"
        )
    }

    private static func prefix(of text: String, byteLimit: Int) -> String {
        var byteCount = 0
        return String(
            text.prefix {
                byteCount += $0.utf8.count
                return byteCount <= byteLimit
            })
    }
}
