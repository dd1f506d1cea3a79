import FreshetCore
import FreshetNet

/// Lets a channel start only while the process has descriptors and memory for it, so that those which run keep theirs.
final class ChannelAdmission {
    /// What a run is expected to take. It is given back with the run.
    final class Claim {
        private let admission: ChannelAdmission
        private var byteCount: Int
        private var isStarting = true

        fileprivate init(byteCount: Int, of admission: ChannelAdmission) {
            (self.admission, self.byteCount) = (admission, byteCount)
            admission.claimedByteCount += byteCount
            admission.startingCount += 1
        }

        deinit {
            noteStarted()
            admission.claimedByteCount -= byteCount
        }

        /// The run goes on with an HTTP buffer of another size.
        func setBuffer(byteCount next: Int) {
            admission.claimedByteCount -= byteCount
            byteCount = ChannelAdmission.baseByteCount.channel + next
            admission.claimedByteCount += byteCount
        }

        /// The run has opened its sockets, which the process's usage shows from now on.
        func noteStarted() {
            if isStarting { admission.startingCount -= 1 }
            isStarting = false
        }
    }

    /// The answer to a channel that wants to start.
    enum Decision {
        case admitted(Claim)
        /// It depends on what other channels take that are starting now. Ask again at this time.
        case postponed(until: Instant)
        /// A sentence that names the limit.
        case refused(String)
    }

    /// The process's usage is read at most this often.
    private static let sampleInterval = Nanoseconds.milliseconds(50)
    /// What a run may take while it starts: descriptors, and address space for pools and the stacks of threads.
    private static let startNeed = (descriptors: 32, addressSpace: 128 << 20)
    /// The memory of the service itself, and of a channel beside its HTTP buffer.
    private static let baseByteCount = (service: 16 << 20, channel: 384 << 10)

    private let readUsage: () -> ProcessUsage
    private var sample: (usage: ProcessUsage, deadline: Instant)?
    private var (claimedByteCount, startingCount) = (0, 0)
    /// The runs whose descriptors the sample may lack.
    private var unsampledCount = 0

    /// One for the process that `readUsage` describes.
    init(readUsage: @escaping () -> ProcessUsage = { .current }) { self.readUsage = readUsage }

    /// Decides on a channel with an HTTP buffer of `bufferByteCount`. One that `hasRun` may use the clients' reserve.
    func decide(bufferByteCount: Int, hasRun: Bool, at now: Instant) -> Decision {
        if sample == nil || now >= sample?.deadline ?? now {
            (sample, unsampledCount) = ((readUsage(), now + ChannelAdmission.sampleInterval), startingCount)
        }
        guard let (usage, deadline) = sample else { return .postponed(until: now) }
        let byteCount = ChannelAdmission.baseByteCount.channel + bufferByteCount
        if let limit = memoryLimit(of: usage, adding: byteCount, hasRun: hasRun)
            ?? startLimit(of: usage, runCount: 1, hasRun: hasRun)
        {
            return .refused("the channel does not fit within \(limit)")
        }
        guard startLimit(of: usage, runCount: 1 + unsampledCount, hasRun: hasRun) == nil else {
            return .postponed(until: deadline)
        }
        unsampledCount += 1
        return .admitted(Claim(byteCount: byteCount, of: self))
    }

    /// The limit that starting `runCount` runs would pass.
    private func startLimit(of usage: ProcessUsage, runCount: Int, hasRun: Bool) -> String? {
        let (need, descriptors, space) = (ChannelAdmission.startNeed, usage.descriptors, usage.addressSpace)
        let reserve = hasRun ? 0 : min(descriptors.limit / 8, 1024)
        if runCount * need.descriptors + reserve > descriptors.limit - descriptors.used {
            return "the limit of \(descriptors.limit) open files; raise it with LimitNOFILE or ulimit -n"
        }
        if (runCount + (hasRun ? 0 : 1)) * need.addressSpace > space.limit - space.used {
            return
                "the limit of \(space.limit >> 20) MiB of address space; raise it with LimitAS or ulimit -v"
        }
        return nil
    }

    /// Buffers fill only after the start, so what the runs have claimed counts where it is more than they use.
    private func memoryLimit(of usage: ProcessUsage, adding byteCount: Int, hasRun: Bool) -> String? {
        let claimed = ChannelAdmission.baseByteCount.service + claimedByteCount
        let reserve = hasRun ? 0 : usage.memory.limit / 8
        guard max(usage.memory.used, claimed) + byteCount + reserve > usage.memory.limit else { return nil }
        return
            "the limit of \(usage.memory.limit >> 20) MiB of memory; give the service more, or lower http-buffer"
    }
}
