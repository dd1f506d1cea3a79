import FreshetCore
import FreshetGateway
import FreshetNet
import Synchronization

/// Lets a channel or a remuxer start only while the process has descriptors and memory for it, so that those which run
/// keep theirs.
final class ChannelAdmission: RemuxerAdmission, @unchecked Sendable {
    // Safe to share: remuxers use `claimedByteCount` and `remuxerStarts`. The other variables are the service
    // thread's.
    /// Memory that counts as taken while this lives.
    final class Reservation: Sendable {
        private let admission: ChannelAdmission
        private let byteCount: Int

        fileprivate init(byteCount: Int, of admission: ChannelAdmission) {
            self.admission = admission
            self.byteCount = byteCount
            admission.claimedByteCount.add(byteCount, ordering: .relaxed)
        }

        deinit { admission.claimedByteCount.subtract(byteCount, ordering: .relaxed) }
    }

    /// What a run is expected to take. It is given back with the run.
    final class Claim {
        private let admission: ChannelAdmission
        private var memory: Reservation
        private var isStarting = true

        fileprivate init(byteCount: Int, of admission: ChannelAdmission) {
            self.admission = admission
            memory = Reservation(byteCount: byteCount, of: admission)
            admission.startingCount += 1
        }

        deinit { noteStarted() }

        /// The run goes on with an HTTP buffer of another size.
        func setBuffer(byteCount next: Int) {
            memory = Reservation(byteCount: ChannelAdmission.baseByteCount.channel + next, of: admission)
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
    /// The address space of a remuxer's thread with its heap and its ring, and how soon the process's usage shows that.
    private static let remuxerNeed = (addressSpace: 80 << 20, time: Nanoseconds.seconds(1))
    /// The address space that remuxers leave free, for FFmpeg's libraries and for buffers that grow.
    private static let remuxerReserve = 384 << 20

    private let readUsage: (_ countsDescriptors: Bool) -> ProcessUsage
    private var sample: (usage: ProcessUsage, deadline: Instant)?
    private let claimedByteCount = Atomic(0)
    private let remuxerStarts = Mutex<[Instant]>([])
    private var startingCount = 0
    /// The runs whose descriptors the sample may lack.
    private var unsampledCount = 0

    /// One for the process that `readUsage` describes.
    init(readUsage: @escaping (Bool) -> ProcessUsage = { $0 ? .current : .withoutDescriptors }) {
        self.readUsage = readUsage
    }

    /// Decides on a channel with an HTTP buffer of `bufferByteCount`. One that `hasRun` may use the clients' reserve.
    func decide(bufferByteCount: Int, hasRun: Bool, at now: Instant) -> Decision {
        if sample == nil || now >= sample?.deadline ?? now {
            (sample, unsampledCount) = (
                (readUsage(true), now + ChannelAdmission.sampleInterval), startingCount
            )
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

    func admitRemuxer(byteCount: Int, at now: Instant) throws(StageError) -> any Sendable {
        let usage = readUsage(false)
        return try remuxerStarts.withLock { starts throws(StageError) in
            starts.removeAll { now - $0 > Self.remuxerNeed.time }
            let space = Self.remuxerReserve + byteCount + (starts.count + 1) * Self.remuxerNeed.addressSpace
            if let limit = memoryLimit(of: usage, adding: byteCount, hasRun: false)
                ?? spaceLimit(of: usage, adding: space)
            {
                throw .failure("another remuxer does not fit within \(limit)")
            }
            starts.append(now)
            return Reservation(byteCount: byteCount, of: self)
        }
    }

    /// The limit that starting `runCount` runs would pass.
    private func startLimit(of usage: ProcessUsage, runCount: Int, hasRun: Bool) -> String? {
        let need = ChannelAdmission.startNeed
        let descriptors = usage.descriptors
        let reserve = hasRun ? 0 : min(descriptors.limit / 8, 1024)
        if runCount * need.descriptors + reserve > descriptors.limit - descriptors.used {
            return "the limit of \(descriptors.limit) open files; raise it with LimitNOFILE or ulimit -n"
        }
        return spaceLimit(of: usage, adding: (runCount + (hasRun ? 0 : 1)) * need.addressSpace)
    }

    private func spaceLimit(of usage: ProcessUsage, adding byteCount: Int) -> String? {
        let space = usage.addressSpace
        guard byteCount > space.limit - space.used else { return nil }
        return "the limit of \(space.limit >> 20) MiB of address space; raise it with LimitAS or ulimit -v"
    }

    /// Buffers fill only after the start, so what the runs have claimed counts where it is more than they use.
    private func memoryLimit(of usage: ProcessUsage, adding byteCount: Int, hasRun: Bool) -> String? {
        let claimed = ChannelAdmission.baseByteCount.service + claimedByteCount.load(ordering: .relaxed)
        let reserve = hasRun ? 0 : usage.memory.limit / 8
        guard max(usage.memory.used, claimed) + byteCount + reserve > usage.memory.limit else { return nil }
        return
            "the limit of \(usage.memory.limit >> 20) MiB of memory; give the service more, or lower http-buffer"
    }
}
