import FreshetCore
import FreshetWire

/// The checks for one PID that the tables name.
struct PIDMonitor {
    /// What a PID carries. A PCR may travel with any of them.
    enum Content: Equatable {
        /// A PAT or PMTs, which must recur.
        case table(HealthIndicator)
        /// The CAT or DVB's service information, of which only the CRC is checked.
        case otherTables
        /// Audio or video, with the kind of header that has its picture size.
        case frames(SequenceHeader?)
        /// Subtitles and data, which may be silent for any time.
        case other

        /// That of a track with `codec`.
        init(codec: String) {
            switch codec {
            case "mpeg1video", "mpeg2video": self = .frames(.mpeg2)
            case "h264": self = .frames(.h264)
            case "hevc": self = .frames(.hevc)
            default: self = .frames(nil)
            }
        }
    }

    private static let tableLimit = Nanoseconds.milliseconds(500), packetLimit = Nanoseconds.seconds(5)
    private static let timestampLimit = Nanoseconds.milliseconds(700), clockLimit = Nanoseconds.seconds(1)

    let pid: UInt16
    let content: Content
    let carriesClock: Bool
    /// Which limits do not apply to its track.
    var exemption: TrackExemption?
    /// The last bytes of its last payload, which a duplicate packet has too.
    var tail: UInt64?
    /// As the last sequence header said.
    private(set) var pictureSize: PictureSize?
    /// Whether its last PES packet was scrambled; `nil` before the first.
    private(set) var isScrambled: Bool?
    private var sections = SectionChecker()
    private var clock = PCRChecker()
    /// For its tables or its packets; its PTS; and its PCR.
    private var (presence, timestamps, references) = (RepetitionTimer(), RepetitionTimer(), RepetitionTimer())
    /// A PTS or a PCR is overdue. That counts when the PID shows that it is not absent as a whole.
    private var (lacksTimestamp, lacksClock) = (false, false)
    /// It was reported as absent, which explains all else that is overdue.
    private var isAbsent = false
    /// Until its first packet there is no interval between timestamps: a track may begin after the others.
    private var hasBegun = false

    init(pid: UInt16, content: Content, carriesClock: Bool) {
        (self.pid, self.content, self.carriesClock) = (pid, content, carriesClock)
    }

    /// Takes its next packet, with that packet's `payload`. `sample` says where and when it came.
    mutating func take(
        _ packet: TSPacket, payload: RawSpan, at sample: PCRChecker.Sample, isPadded: Bool,
        counts: inout HealthCounts
    ) {
        var sample = sample
        hasBegun = true
        if isAbsent { endAbsence() }
        switch content {
        case .table, .otherTables: takeSections(packet, payload: payload, counts: &counts)
        case .frames: sample.frameTime = takeFrames(packet, payload: payload, counts: &counts)
        case .other: break
        }
        guard carriesClock else { return }
        if packet.flags.contains(.isDiscontinuity) { clock = PCRChecker() }
        if lacksClock { counts.add(.pcrRepetition) }
        if packet.flags.contains(.hasClockReference) {
            if !clock.repeats(sample) { references.reset() }
            counts.add(clock.check(sample, isPadded: isPadded))
        } else if sample.frameTime != nil {
            clock.noteFrame()
        }
        lacksClock = false
    }

    private mutating func takeSections(_ packet: TSPacket, payload: RawSpan, counts: inout HealthCounts) {
        let indicator: HealthIndicator? = if case .table(let indicator) = content { indicator } else { nil }
        guard packet.scrambling == 0 else {
            counts.add(indicator)
            presence.reset()
            return sections.drop()
        }
        let wanted = indicator == .pat ? TableSection.programAssociation : TableSection.programMap
        var hasOccurred = false
        sections.take(payload, startsUnit: packet.flags.contains(.startsUnit)) { table, isIntact in
            // Private sections may share a PMT's PID.
            counts.add(!isIntact ? .crc : table != wanted && indicator == .pat ? .pat : nil)
            hasOccurred = hasOccurred || table == wanted || !isIntact
        }
        if hasOccurred { presence.reset() }
    }

    /// Returns the decoding time of the frame that begins in `packet`.
    private mutating func takeFrames(_ packet: TSPacket, payload: RawSpan, counts: inout HealthCounts)
        -> Int64?
    {
        presence.reset()
        if lacksTimestamp { counts.add(.pts) }
        lacksTimestamp = false
        guard packet.flags.contains(.startsUnit) else { return nil }
        let header = packet.scrambling == 0 ? PESHeader(parsing: payload) : nil
        // Some descramblers leave the flags set.
        isScrambled = packet.scrambling != 0 && PESHeader(parsing: payload) == nil
        // A scrambled header cannot be read.
        if header?.presentationTime != nil || packet.scrambling != 0 { timestamps.reset() }
        if case .frames(let sequence?) = content, let start = header?.headerByteCount,
            start < payload.byteCount
        {
            pictureSize =
                sequence.pictureSize(in: payload.extracting(start..<payload.byteCount)) ?? pictureSize
        }
        return header?.decodingTime ?? header?.presentationTime
    }

    /// The stream has lost packets, which may have had what is due on this PID if it `isAffected`.
    mutating func noteLoss(isAffected: Bool) {
        clock.noteLoss()
        guard isAffected else { return }
        sections.drop()
        presence.noteLoss()
        timestamps.noteLoss()
        references.noteLoss()
    }

    private mutating func endAbsence() {
        clock = PCRChecker()
        timestamps.reset()
        references.reset()
        (lacksTimestamp, lacksClock, isAbsent) = (false, false, false)
    }

    /// Moves the stream's time.
    mutating func advance(by step: Nanoseconds, counts: inout HealthCounts) {
        if carriesClock, references.advance(by: step, limit: PIDMonitor.clockLimit) {
            // A PID that has only the PCR has no other packet to show the error.
            if content == .other { counts.add(.pcrRepetition) } else { lacksClock = true }
            clock = PCRChecker()
        }
        if case .table(let indicator) = content, presence.advance(by: step, limit: PIDMonitor.tableLimit) {
            counts.add(indicator)
        }
        guard case .frames = content, exemption != .intermittentAudio else { return }
        if exemption == nil, hasBegun, timestamps.advance(by: step, limit: PIDMonitor.timestampLimit) {
            lacksTimestamp = true
        }
        if presence.advance(by: step, limit: PIDMonitor.packetLimit) {
            counts.add(.pid)
            isAbsent = true
        }
    }
}
