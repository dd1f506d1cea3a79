import FreshetWire

/// Finds video and audio that no PMT lists, which players read all the same. Times are ticks of 90 kHz.
struct UnlistedStreams {
    private struct Stream {
        var pid: UInt16
        var time: Int64
        /// How long it has played since the last frame of a listed stream.
        var played: Int64 = 0
    }

    /// What may be added to a program beside its listed streams.
    struct Vacancies {
        var video = false
        var audio = false
    }

    private static let streamLimit = 32
    /// A stream that plays for so long while no listed one does is read in their place.
    private static let timeout = 5 * ProgramClock.second
    /// A stream whose times are further from a program's is not on its clock.
    private static let distanceLimit = 5 * ProgramClock.second

    /// The PIDs that are read although no PMT lists them.
    private(set) var adopted: [UInt16] = []
    private var streams: [Stream] = []
    /// A stream that a PMT has given up is not adopted.
    private var everListed: Set<UInt16> = []
    private var listedTime: Int64?

    /// The PMTs have changed, and list `pids`.
    mutating func noteListed(_ pids: [UInt16]) {
        everListed.formUnion(pids)
        streams.removeAll { everListed.contains($0.pid) }
        adopted.removeAll { everListed.contains($0) }
    }

    /// Takes the header of a PES packet on `pid`; true when its stream is adopted now.
    mutating func take(_ header: PESHeader, on pid: UInt16, vacancies: Vacancies) -> Bool {
        // AC-3 is in private stream 1.
        guard let time = header.time, header.isVideo || header.isAudio || header.streamID == 0xBD else {
            return false
        }
        if everListed.contains(pid) {
            listedTime = time
            for index in streams.indices { streams[index].played = 0 }
            return false
        }
        guard let index = streams.firstIndex(where: { $0.pid == pid }) ?? add(pid, at: time) else {
            return false
        }
        let step = UnlistedStreams.step(from: streams[index].time, to: time)
        streams[index].time = time
        if abs(step) < ProgramClock.second { streams[index].played += step }
        if adopted.contains(pid) { return false }
        if streams[index].played >= UnlistedStreams.timeout { return adoptAll() }
        let isNear =
            abs(UnlistedStreams.step(from: listedTime ?? time, to: time)) < UnlistedStreams.distanceLimit
        guard isNear, header.isVideo ? vacancies.video : header.isAudio && vacancies.audio else {
            return false
        }
        adopted.append(pid)
        return true
    }

    /// Adopts every stream that has come; false if there is no further one.
    mutating func adoptAll() -> Bool {
        let count = adopted.count
        adopted += streams.map(\.pid).filter { !adopted.contains($0) }
        return adopted.count > count
    }

    private mutating func add(_ pid: UInt16, at time: Int64) -> Int? {
        guard streams.count < UnlistedStreams.streamLimit else { return nil }
        streams.append(Stream(pid: pid, time: time))
        return streams.count - 1
    }

    private static func step(from earlier: Int64, to later: Int64) -> Int64 {
        ClockReference.step(from: earlier * 300, to: later * 300) / 300
    }
}
