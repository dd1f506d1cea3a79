import CFFmpeg
import FreshetCore

/// Re-encodes the tracks that its options ask for, and passes the others on as they are.
///
/// An encoder goes on across a change of the format as long as its settings fit, so that a playlist of like files, or a
/// file that is played again, gives one unchanged track. Frames with another aspect ratio get a new encoder.
final class Transcoder: FrameWriter {
    /// A track that is re-encoded.
    private struct Job {
        var source: MediaTrack
        var decoder: Decoder
        var encoder: Encoder
        var pause = AudioPause()
        var speed = EncodingSpeed()
    }

    /// True to report video that is transcoded more slowly than it plays.
    var reportsSlowness = false
    private let options: TranscodeOptions
    private let container: MediaContainer
    private let videoEncoders: [String]
    private let output: FrameWriter
    private var format = MediaFormat([], .init())
    /// By track; `nil` for one that is copied.
    private var jobs: [Job?] = []
    /// Encoders need times that never go back.
    private var timeline = Timeline()
    private var trimmer = JoinTrimmer()
    /// How far the timeline has moved the last frame.
    private var shift: Int64 = 0
    private var overlay: SubtitleOverlay?
    private var reported: Set<String> = []
    private var isWanted = true

    /// A transcoder for `container` that hands all events to `output`.
    init(
        _ options: TranscodeOptions, for container: MediaContainer, into output: FrameWriter,
        videoEncoders: [String] = Encoding.videoEncoders
    ) {
        self.options = options
        self.container = container
        self.output = output
        self.videoEncoders = videoEncoders
    }

    override func take(_ event: FrameEvent) throws(StageError) -> Bool {
        switch event {
        case .format(let format): try begin(format)
        case .notice: try give(event)
        case .frame(let sample):
            // A recording goes on after it was finished at an outage.
            if jobs.isEmpty { try begin(format) }
            let placement = timeline.place(sample)
            if format.tracks[sample.track].movesClock {
                shift = placement.shift
                // Smoothed video that is far ahead would be taken for a pause.
                if !format.medium.fillsPauses { try drainPausedAudio(before: placement, of: sample.track) }
            }
            if let job = jobs[sample.track] {
                try run(job, sample, track: sample.track)
            } else if let overlay, overlay.track === format.tracks[sample.track] {
                overlay.take(sample)
            } else {
                try give(sample, of: format.tracks[sample.track])
            }
        }
        return isWanted
    }

    override func take(captions: [CaptionTrack]) {
        output.take(captions: captions.map { $0.moved(by: shift) })
    }

    override func finish() throws(StageError) {
        let ending = jobs
        jobs = []
        do throws(StageError) {
            for (index, job) in ending.enumerated() where isWanted {
                if let job { try run(job, nil, track: index, endsEncoder: true) }
            }
        } catch {
            try? output.finish()
            throw error
        }
        try output.finish()
    }

    private func begin(_ format: MediaFormat) throws(StageError) {
        timeline.begin(format)
        let predecessors = format.predecessors(in: jobs.isEmpty ? [] : self.format.tracks)
        var next = [Job?](repeating: nil, count: format.tracks.count)
        for index in options.tracks(of: format, for: container) {
            let source = format.tracks[index]
            let old = predecessors[index].flatMap { jobs[$0] }
            if let old, old.source === source {
                next[index] = old
                continue
            }
            next[index] = Job(
                source: source,
                decoder: try Decoder(
                    source.ffmpeg, source, threadCount: source.isVideo ? CodecThreads.count() : 1),
                encoder: try encoder(for: source, after: old?.encoder))
        }
        for (index, job) in jobs.enumerated() {
            guard let job, !next.contains(where: { $0?.decoder === job.decoder }) else { continue }
            try run(job, nil, track: index, endsEncoder: !next.contains { $0?.encoder === job.encoder })
        }
        (self.format, jobs) = (format, next)
        trimmer.begin(predecessors: predecessors)
        let running = jobs.compactMap { $0 }
        try reportTranscoding(running)
        if let notice = options.unusedRates(encoded: running.map(\.source)) { try report(notice) }
        if let language = options.burnedLanguage { try chooseOverlay(in: language) }
        try giveFormat()
    }

    private func chooseOverlay(in language: Language) throws(StageError) {
        let tracks = format.tracks.filter { $0.codec == AV_CODEC_ID_DVB_SUBTITLE }
        let languages = tracks.map { Language(stated: $0.identity.language) }
        guard format.tracks.contains(where: \.isVideo), let index = language.index(among: languages) else {
            overlay = nil
            let others = languages.isEmpty ? "" : "; it has \(languages.map(\.code).joined(separator: ", "))"
            return try report(
                "nothing is burned in, since the input has no video with subtitles in \(language.code)\(others)"
            )
        }
        if overlay?.track !== tracks[index] { overlay = try SubtitleOverlay(tracks[index]) }
    }

    /// The encoder for `source`, which is `former` if that can go on.
    private func encoder(for source: MediaTrack, after former: Encoder?) throws(StageError) -> Encoder {
        var encoding = try Encoding(for: source, in: container, options, videoEncoders: videoEncoders)
        guard let former else { return try Encoder(encoding, of: source) }
        if options.mode == .all, source.isAudio, source.attributes.list != nil { encoding = former.encoding }
        let isRelabelled =
            source.isAudio && source.identity.language != nil && source.identity != former.track.identity
        return former.encoding == encoding && !isRelabelled ? former : try Encoder(encoding, of: source)
    }

    /// Tells which tracks are re-encoded, with one notice for each reason.
    private func reportTranscoding(_ running: [Job]) throws(StageError) {
        let reasons = running.map { options.mode == .auto ? reason(toTranscode: $0.source) : "" }
        for (index, reason) in reasons.enumerated() where reasons.firstIndex(of: reason) == index {
            let changes = zip(running, reasons).filter { $1 == reason }.map { job, _ in
                let track = job.encoder.track
                return job.source.codec == track.codec && track.isAudio && options.mode == .auto
                    ? "audio from \(job.source.coding) to \(track.coding)"
                    : "\(job.source.name) to \(track.ffmpeg.codecName(track.codec))"
            }
            let ending = reason.hasSuffix("carry") ? changes.count == 1 ? " it" : " them" : ""
            try report("transcoding \(changes.joined(separator: " and "))\(reason)\(ending)")
        }
    }

    private func reason(toTranscode source: MediaTrack) -> String {
        if TranscodeOptions.isCut(source) {
            return ": the input is cut between keyframes, and a copy would show the part that is cut off"
        }
        if !container.carries(source) { return ": \(container.name) cannot carry" }
        if TranscodeOptions.isTurned(source, in: container) {
            return ": \(container.name) cannot carry its \(source.orientation.text)"
        }
        return source.attributes.list == nil
            ? ": not every player decodes it" : ": players follow only one format in a playlist"
    }

    /// Reports it when the work on the frames up to `sample` has taken longer than they play.
    private func checkSpeed(of sample: Sample, track: Int, microseconds: Int64) throws(StageError) {
        guard let source = jobs[track]?.source else { return }
        let time = source.microseconds(sample.packet.pointee.dts)
        let subject = "this machine is too slow to transcode \(source.coding)"
        guard let percent = jobs[track]?.speed.note(frameAt: time, duration: microseconds),
            reported.insert(subject).inserted
        else { return }
        let remedy = options.mode == .all ? "a smaller --size" : "--transcode all with a smaller --size"
        try give(
            .notice(
                "\(subject): it reaches \(percent) % of real time, so the stream stalls; "
                    + "convert the input beforehand, or use \(remedy)"))
    }

    /// An encoder would keep the last audio before a pause until the pause is over. It is drained, and a new one follows.
    private func drainPausedAudio(before placement: Timeline.Placement, of track: Int) throws(StageError) {
        for index in jobs.indices where jobs[index]?.source.isAudio == true {
            guard jobs[index]?.pause.begins(at: placement.decode, isOwn: index == track) == true,
                let job = jobs[index]
            else { continue }
            var ready: [Sample] = []
            try job.encoder.finish(ready: &ready)
            try give(&ready, of: job.encoder, track: index)
            jobs[index]?.encoder = try Encoder(job.encoder.encoding, of: job.source)
        }
    }

    private func giveFormat() throws(StageError) {
        let entries = zip(format.entries, jobs).map { entry, job in
            if entry.track === overlay?.track {
                return MediaFormat.Entry(track: entry.track, isStopped: true)
            }
            return job.map { MediaFormat.Entry(track: $0.encoder.track, isStopped: entry.isStopped) } ?? entry
        }
        var medium = format.medium
        // The timeline has removed the jumps, so every step that is left is a gap.
        medium.mayJump = false
        try give(.format(MediaFormat(entries, medium)))
    }

    /// Decodes and encodes `sample`; `nil` drains the decoder, and with `endsEncoder` the encoder too.
    private func run(_ job: Job, _ sample: Sample?, track: Int, endsEncoder: Bool = false) throws(StageError)
    {
        var (job, ready) = (job, [Sample]())
        let start = SilenceTimeout.now()
        let isIntact = try job.decoder.decode(sample) { frame throws(StageError) in
            // The last frames of a decoder keep their encoder, which the next format may share.
            if sample != nil, let encoding = job.encoder.encoding.adapted(to: frame, of: job.source) {
                try job.encoder.finish(ready: &ready)
                try give(&ready, of: job.encoder, track: track)
                job.encoder = try Encoder(encoding, of: job.source)
                jobs[track] = job
                try giveFormat()
            }
            job.encoder.overlay = overlay
            try job.encoder.encode(frame, of: job.source, ready: &ready)
        }
        if let sample, reportsSlowness, job.source.isVideo {
            try checkSpeed(of: sample, track: track, microseconds: (SilenceTimeout.now() - start) / 1000)
        }
        if endsEncoder { try job.encoder.finish(ready: &ready) }
        if !isIntact { try report("\(job.source.name) frames that cannot be decoded are left out") }
        if let notice = job.encoder.notice { try report(notice) }
        for encoded in ready { encoded.arrival = sample?.arrival }
        try give(&ready, of: job.encoder, track: track)
    }

    private func give(_ ready: inout [Sample], of encoder: Encoder, track: Int) throws(StageError) {
        defer { ready.removeAll() }
        for sample in ready {
            sample.track = track
            try give(sample, of: encoder.track)
        }
    }

    private func give(_ sample: Sample, of track: MediaTrack) throws(StageError) {
        if !format.medium.isPlaylist || trimmer.admits(sample, of: track) { try give(.frame(sample)) }
    }

    private func report(_ notice: String) throws(StageError) {
        if reported.insert(notice).inserted { try give(.notice(notice)) }
    }

    private func give(_ event: FrameEvent) throws(StageError) {
        if isWanted { isWanted = try output.take(event) }
    }
}
