internal import FreshetCore

/// Chooses the main program of a multiplex: the first in the PAT whose frames arrive, unscrambled.
///
/// Time is that of the programs' own timestamps, in ticks of 90 kHz. The choice changes only to a program that plays.
struct MainProgram: Sendable {
    private struct Candidate {
        var number: UInt16
        /// The PIDs of its video and audio.
        var pids: [UInt16] = []
        /// Its latest timestamp; `nil` until it has arrived.
        var latest: Int64?
        /// How long it has played: since the main program's last frame, or without a pause if it is listed before that.
        var played: Int64 = 0
        /// How long the main program has played since its last frame.
        var absence: Int64 = 0
    }

    private static let second: Int64 = 90_000
    /// A PMT is repeated twice a second, so a program that is there has arrived by this time.
    private static let arrivalTimeout = second
    private static let stopTimeout = 5 * second
    /// A program that is listed earlier takes over again when it has played for so long.
    private static let returnTime = 2 * second
    private static let returnLimit = 4

    /// The index of the main program in the PAT.
    private(set) var index = 0
    private var candidates: [Candidate] = []
    /// Each return of a program that had stopped doubles the timeout, since it may only have long pauses.
    private var returnCount = 0
    private var hasStopped = false

    /// True once a frame of the main program has come.
    var hasArrived: Bool { index < candidates.count && candidates[index].latest != nil }
    /// True while another program plays.
    var hasAlternative: Bool { candidates.contains { $0.played > 0 } }

    /// The programs have changed.
    mutating func follow(_ programs: [ProgramDirectory.Program]) {
        let main = hasArrived ? candidates[index].number : nil
        let former = Dictionary(candidates.map { ($0.number, $0) }) { first, _ in first }
        candidates = programs.map { program in
            let number = program.entry.programNumber
            var candidate = former[number] ?? Candidate(number: number)
            candidate.pids = program.playedPIDs
            return candidate
        }
        index = candidates.firstIndex { $0.number == main } ?? 0
    }

    /// Takes the timestamp of a frame on `pid`.
    mutating func take(time: Int64, of pid: UInt16) {
        for own in candidates.indices where candidates[own].pids.contains(pid) {
            let step = advance(own, to: time)
            candidates[own].absence = 0
            if own == index { noteMain(step: step) } else { candidates[own].played += step }
        }
        let timeout =
            hasArrived ? MainProgram.stopTimeout.doubled(times: returnCount) : MainProgram.arrivalTimeout
        var next = candidates.prefix(index).firstIndex { $0.played >= MainProgram.returnTime }
        if next != nil, hasStopped { returnCount = min(returnCount + 1, MainProgram.returnLimit) }
        if next == nil, candidates.dropFirst(index).contains(where: { $0.played >= timeout }) {
            next = candidates.firstIndex { $0.played >= timeout / 2 }
            hasStopped = hasArrived
        }
        guard let next else { return }
        index = next
        for own in candidates.indices { candidates[own].played = 0 }
    }

    /// Returns by how much the program has advanced. Its tracks may be seconds apart, and its clock may jump.
    private mutating func advance(_ own: Int, to time: Int64) -> Int64 {
        let step = ClockReference.step(from: (candidates[own].latest ?? time) * 300, to: time * 300) / 300
        if step >= 0 || step < -MainProgram.stopTimeout { candidates[own].latest = time }
        return min(max(0, step), MainProgram.second / 4)
    }

    private mutating func noteMain(step: Int64) {
        for other in candidates.indices {
            candidates[other].absence += step
            if other >= index || candidates[other].absence > MainProgram.returnTime {
                candidates[other].played = 0
            }
        }
    }
}

extension ProgramDirectory.Program {
    /// The PIDs that may carry its video and audio.
    package var playedPIDs: [UInt16] {
        guard let section = TableSection(parsing: RawSpan(_elements: map.span)) else { return [] }
        var pids: [UInt16] = []
        var streams = section.streams
        while let stream = streams.next() {
            if stream.mayBePlayed { pids.append(stream.pid) }
        }
        return pids
    }
}
