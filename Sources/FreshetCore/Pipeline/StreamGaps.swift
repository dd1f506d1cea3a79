internal import Synchronization

/// Why a part of a stream is not in its recording. The raw values are stored.
package enum GapCause: String, Sendable, CaseIterable {
    /// Packets have stayed lost.
    case loss
    /// A scrambled part was left out of a remuxed file.
    case scrambled
    /// An input, or one of its entries, was cut short or could not be read.
    case cut
    /// A segment of HLS or DASH could not be fetched.
    case segment
    /// The source was away.
    case outage
    /// The recorder did not run.
    case restart
    /// Files of the recording are gone.
    case deleted
    /// The source had ended its stream in order, so nothing is missing.
    case pause

    /// True for a time without any stream, whether that is a loss or not.
    package var isAbsence: Bool { self == .outage || self == .pause }
}

/// What the stages of one pipeline know to be missing of its stream, and what its recorders make of that. They run on
/// different threads.
package struct StreamGaps: Sendable {
    /// A gap as a stage sees it.
    package struct Report: Sendable {
        package var cause: GapCause
        /// It lies before the first packet whose ``PacketInfo/arrival`` is not earlier.
        package var arrival: Instant
        /// `nil` where only the wait for that packet tells.
        package var length: Nanoseconds?
        fileprivate var branch: [Int]
    }

    /// How the time at which a packet comes relates to its place in the stream.
    package enum Timing: UInt8, Sendable {
        /// It comes from the network as it is sent, and has the time of that.
        case received
        /// It is given in real time.
        case live
        /// It is live, and comes in segments.
        case segmented
        /// It comes from the network, but an unknown time after it was sent.
        case past
        /// It is read as fast as it is taken.
        case stored
    }

    /// What a recorder says at its end.
    package struct Verdict: Sendable {
        package var line: String
        package var isWhole: Bool

        package init(line: String, isWhole: Bool) {
            self.line = line
            self.isWhole = isWhole
        }
    }

    private final class Shared: Sendable {
        /// The latest reports, each at its number modulo ``reportLimit``.
        let reports = Mutex([Report?](repeating: nil, count: reportLimit))
        let count = Atomic(0)
        let timing = Atomic(Timing.received.rawValue)
        let awaitsEnd = Atomic(false)
        let hasFailed = Atomic(false)
        let mayLackBeginning = Atomic(false)
        let verdicts = Mutex<[Verdict]>([])
    }

    private static let reportLimit = 64

    /// The branch of the stage that has this value. What is lost in one branch is not missing in the others.
    package var branch: [Int] = []
    /// True when a command's pipeline has a recorder.
    package var isRecorded = false
    private let shared = Shared()

    /// Those of a run that has not begun.
    package init() {}

    /// Set by the source.
    package var timing: Timing {
        get { Timing(rawValue: shared.timing.load(ordering: .relaxed)) ?? .received }
        nonmutating set { shared.timing.store(newValue.rawValue, ordering: .relaxed) }
    }

    /// True while the source is one that announces its end, and has not done so. Its silence is then an outage.
    package var awaitsEnd: Bool {
        get { shared.awaitsEnd.load(ordering: .relaxed) }
        nonmutating set { shared.awaitsEnd.store(newValue, ordering: .relaxed) }
    }

    /// True once the source has ended with a failure.
    package var hasSourceFailed: Bool {
        get { shared.hasFailed.load(ordering: .relaxed) }
        nonmutating set { shared.hasFailed.store(newValue, ordering: .relaxed) }
    }

    /// True when the stream is wanted from its start, and nobody knows where that was.
    package var mayLackBeginning: Bool {
        get { shared.mayLackBeginning.load(ordering: .relaxed) }
        nonmutating set { shared.mayLackBeginning.store(newValue, ordering: .relaxed) }
    }

    /// Tells the recorders of a gap. See ``Report``.
    package func report(_ cause: GapCause, before arrival: Instant, length: Nanoseconds? = nil) {
        shared.reports.withLock { reports in
            let number = shared.count.load(ordering: .relaxed)
            reports[number % Self.reportLimit] = Report(
                cause: cause, arrival: arrival, length: length, branch: branch)
            shared.count.store(number + 1, ordering: .relaxed)
        }
    }

    /// The recorders were waiting when the stream began, and its first packets have not come.
    package func reportMissingBeginning() { report(.loss, before: .zero, length: .zero) }

    /// Appends the reports after the first `count` that concern this branch to `taken`, and moves `count` on.
    package func takeReports(after count: inout Int, into taken: inout [Report]) {
        guard shared.count.load(ordering: .relaxed) > count else { return }
        shared.reports.withLock { reports in
            let end = shared.count.load(ordering: .relaxed)
            for number in max(count, end - Self.reportLimit)..<end {
                guard let report = reports[number % Self.reportLimit], branch.starts(with: report.branch)
                else { continue }
                taken.append(report)
            }
            count = end
        }
    }

    /// One for each recording that is complete.
    package var verdicts: [Verdict] { shared.verdicts.withLock { $0 } }

    /// A recording is complete.
    package func add(_ verdict: Verdict) { shared.verdicts.withLock { $0.append(verdict) } }
}
