package import FreshetCore
internal import Synchronization

/// One stage of a running segment, and the batch after it.
package final class SegmentStep {
    /// How one of the engine's own stages joins its segment to others.
    enum Link {
        case tee([TeeBranch])
        case branchInlet(TeeBranch)
        case ringOutlet(ParcelRing, batchInterval: Nanoseconds)
        case ringInlet(ParcelRing)

        func stage(context: consuming StageContext) -> AnyStage {
            switch self {
            case .tee(let branches): StageBox(TeeStage(branches: branches), context: context)
            case .branchInlet(let branch): StageBox(BranchInlet(branch), context: context)
            case .ringOutlet(let ring, let interval):
                StageBox(RingOutlet(ring, batchInterval: interval), context: context)
            case .ringInlet(let ring): StageBox(RingInlet(ring), context: context)
            }
        }

        /// Tells the other segments that this one has ended.
        func release() {
            switch self {
            case .tee(let branches): for branch in branches { branch.isFinished = true }
            case .branchInlet(let branch): branch.close()
            case .ringOutlet(let ring, _): ring.finish()
            case .ringInlet(let ring): ring.close()
            }
        }
    }

    private static let count = Atomic(0)

    /// Unique in the process.
    let id = SegmentStep.count.add(1, ordering: .relaxed).newValue
    package let stage: AnyStage
    var link: Link?
    /// In a channel: the stage that this is, or that its ring leads to.
    var channelStage: ChannelStage?
    /// That of the stage in the pipeline, also where `stage` is its supervisor.
    var descriptor: StageDescriptor
    var supervisor: StageSupervisor?
    /// Where the stage stands in the pipeline's text; `nil` for the engine's own stages.
    let location: SourceLocation?
    /// The branch that the stage stands in: see ``StageReport/branch``.
    var branch: [Int]
    /// The batch after the stage: the next step's input. It has an allocation of its own, which the segment's table points
    /// to.
    let output: UnsafeMutablePointer<PacketBatch>

    package init(
        _ stage: AnyStage, at location: SourceLocation?, in branch: [Int] = [], batchCapacity: Int
    ) {
        self.stage = stage
        descriptor = stage.descriptor
        self.location = location
        self.branch = branch
        output = .allocate(capacity: 1)
        output.initialize(to: PacketBatch(capacity: batchCapacity))
    }

    /// `error` of its stage as that of the pipeline.
    func failure(_ error: StageError) -> PipelineError {
        PipelineError(
            stage.context.isInFilter ? StageFilter.naming(descriptor.name, in: error) : error, at: location)
    }

    deinit {
        output.deinitialize(count: 1)
        output.deallocate()
    }
}
