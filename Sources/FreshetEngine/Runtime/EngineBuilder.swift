internal import FreshetCore
internal import FreshetNet

/// Makes the loops, segments, rings and branches of a checked pipeline.
struct EngineBuilder {
    let options: EngineOptions
    let controlWakeup: Wakeup
    private let stages: [PlannedStage]
    private var random: PRNG
    private var stageCount: UInt64 = 0
    /// Some stage holds packets until their time, or other pipelines share the thread.
    private let keepsTime: Bool
    /// The branch that is being built: see ``StageReport/branch``.
    private var branch: [Int] = []
    /// The network loop's segments, and its pool.
    private var mainSegments: [PipelineSegment] = []
    private let mainPool: PacketPool
    /// The slots of all pools and rings: packets go from thread to thread without a copy.
    private let family = SlotFamily()
    private let sharedState = SharedStageState()
    private let position = PlayoutPosition()
    private var gaps = StreamGaps()
    private let handover: InputHandover?
    /// The memory of outputs that have ended, for those that are added.
    var spareRings: [ParcelRing] = []
    var sparePools: [PacketPool] = []
    /// One loop for each run of blocking stages.
    private var blockingLoops: [Loop] = []
    /// In a channel: what its supervisors share, and the stages that are still to be made.
    private let environment: StageSupervisor.Environment?
    private var channelStages: ArraySlice<ChannelStage>

    /// A builder for `pipeline`. That of a `channel` shares its thread, and has supervised stages.
    init(
        _ pipeline: Pipeline, options: EngineOptions, seed: UInt64, controlWakeup: Wakeup,
        channel: (supervision: Supervision, environment: StageSupervisor.Environment)? = nil
    ) {
        self.options = options
        self.controlWakeup = controlWakeup
        stages = channel?.supervision.stages ?? pipeline.stages
        environment = channel?.environment
        channelStages = (channel?.supervision.channelStages ?? [])[...]
        keepsTime = channel != nil || EngineBuilder.keepsTime(stages)
        handover = stages.contains { $0.has(.takesOverInput) } ? InputHandover() : nil
        gaps.isRecorded = channel == nil && stages.flattened.contains { $0.has(.records) }
        random = PRNG(seed: seed)
        let limit = options.packetLimit + EngineBuilder.heldCount(stages)
        mainPool = PacketPool(slotCount: limit, family: family)
    }

    /// True when the first of ``loops()`` is the network loop; false when every stage blocks.
    private(set) var hasNetworkLoop = false

    /// The loops of the pipeline: the network loop first (it may be empty of segments when everything blocks).
    mutating func loops() throws(PipelineError) -> [Loop] {
        try build(stages, inlet: nil)
        var loops = exchange(&blockingLoops, with: [])
        let segments = exchange(&mainSegments, with: [])
        hasNetworkLoop = !segments.isEmpty
        if hasNetworkLoop { loops.insert(try loop(mainPool, segments, isShared: environment != nil), at: 0) }
        return loops
    }

    /// A further branch of `stages` for the channel that runs: its segments for the network loop, and its own loops.
    mutating func branch(of stages: [ChannelStage], from queue: TeeBranch) throws(PipelineError) -> (
        segments: [PipelineSegment], loops: [Loop]
    ) {
        channelStages = stages[...]
        branch = [0]
        try buildBranch(stages.map(\.planned), from: queue)
        return (exchange(&mainSegments, with: []), exchange(&blockingLoops, with: []))
    }

    private func loop(_ pool: PacketPool, _ segments: [PipelineSegment], isShared: Bool = false)
        throws(PipelineError)
        -> Loop
    {
        do {
            return try Loop(pool: pool, segments: segments, controlWakeup: controlWakeup, isShared: isShared)
        } catch {
            throw PipelineError(.failure, error.description)
        }
    }

    private mutating func context(_ pool: PacketPool) -> StageContext {
        stageCount += 1
        var context = StageContext(pool: pool, random: random.split(by: stageCount))
        context.reportsStatus = options.reportsStatus
        context.position = position
        context.gaps = gaps
        // A channel's branches change while it runs.
        if environment == nil { context.gaps?.branch = branch }
        context.handover = handover
        if pool === mainPool { context.shared = sharedState }
        return context
    }

    private func step(_ stage: AnyStage, at location: SourceLocation?, keepsTime: Bool = false) -> SegmentStep
    {
        let capacity = keepsTime ? options.timedBatchCapacity : options.batchCapacity
        return SegmentStep(stage, at: location, in: branch, batchCapacity: capacity)
    }

    private mutating func step(
        _ link: SegmentStep.Link, _ pool: PacketPool, at location: SourceLocation? = nil
    )
        -> SegmentStep
    {
        let step = step(link.stage(context: context(pool)), at: location)
        step.link = link
        if case .ringOutlet = link { step.channelStage = channelStages.first }
        return step
    }

    /// Builds `stages` into segments, cut where blocking stages begin or end; `inlet` stands in front of them.
    private mutating func build(_ stages: [PlannedStage], inlet: SegmentStep.Link?) throws(PipelineError) {
        var inlet = inlet
        var rest = stages[...]
        while let first = rest.first {
            let isBlocking = blocks(first)
            var segmentStages = rest.prefix { isBlocking == blocks($0) }
            if isBlocking, inlet == nil, first.kind.waiting(first.arguments) == .long {
                // A recorder has timers, which must run while a silent source waits.
                let count = segmentStages.dropFirst().prefix { $0.kind.descriptor.batchInterval == .zero }
                    .count
                segmentStages = segmentStages.prefix(1 + count)
            }
            rest = rest.dropFirst(segmentStages.count)
            let pool = isBlocking ? blockingPool() : mainPool
            var steps: [SegmentStep] = []
            let hasOwnSource = inlet == nil
            if let inlet { steps.append(step(inlet, pool)) }
            inlet = nil
            for stage in segmentStages { steps.append(try make(stage, pool)) }
            if hasOwnSource, let advice = PortAdvice.forSamples(stages.dropFirst()) {
                steps[0].stage.context.refusesSamples = true
                steps[0].stage.context.samplesAdvice = advice
            }
            if let next = rest.first {
                let ring = try ring(followsSource: hasOwnSource)
                let interval = next.kind.descriptor.batchInterval
                if hasOwnSource { letGather(steps, interval) }
                steps.append(step(.ringOutlet(ring, batchInterval: interval), pool))
                inlet = .ringInlet(ring)
            }
            let segment = PipelineSegment(
                linking: steps, hasOwnSource: hasOwnSource, isBranch: !branch.isEmpty)
            if isBlocking {
                blockingLoops.append(try loop(pool, [segment]))
            } else {
                mainSegments.append(segment)
            }
        }
    }

    /// The source of `steps` may gather packets when the thread after them does so for `batchInterval` and nothing between
    /// is in a hurry: a turn of the loop for each packet costs more than reading it.
    private func letGather(_ steps: [SegmentStep], _ batchInterval: Nanoseconds) {
        guard let source = steps.first, steps.dropFirst().allSatisfy({ $0.descriptor.mayRunLate })
        else {
            return
        }
        source.stage.context.gatherInterval = batchInterval / 4
    }

    private func blocks(_ stage: PlannedStage) -> Bool {
        guard options.threads == .split else { return false }
        switch stage.kind.waiting(stage.arguments) {
        case .never: return false
        case .briefly: return keepsTime
        case .long: return true
        }
    }

    private static func keepsTime(_ stages: [PlannedStage]) -> Bool {
        stages.contains { $0.kind.keepsTime($0.arguments) || $0.branches.contains(where: keepsTime) }
    }

    /// How many packets `stages` may hold back; those that wait in front of branches do so for each.
    private static func heldCount(_ stages: [PlannedStage]) -> Int {
        stages.reduce(0) { sum, stage in
            let own = stage.kind.heldCount(stage.arguments) * max(1, stage.branches.count)
            return sum + own + stage.branches.map(heldCount).reduce(0, +)
        }
    }

    private mutating func blockingPool() -> PacketPool {
        sparePools.popLast() ?? PacketPool(slotCount: options.blockingPacketLimit, family: family)
    }

    private mutating func ring(followsSource: Bool) throws(PipelineError) -> ParcelRing {
        // Every slot of a ring becomes resident. A publisher's bytes have a buffer that grows only when needed.
        let isShort = followsSource && environment?.host.publishPoint != nil
        let capacity = isShort ? options.ringCapacity / 16 : options.ringCapacity
        do {
            if let spare = spareRings.popLast() { return try ParcelRing(reusing: spare) }
            return try ParcelRing(capacity: capacity, family: family)
        } catch {
            throw PipelineError(.failure, error.description)
        }
    }

    private mutating func make(_ planned: PlannedStage, _ pool: PacketPool) throws(PipelineError)
        -> SegmentStep
    {
        if planned.has(.hasBranches) { return try makeTee(planned, pool) }
        let channelStage = channelStages.popFirst()
        let step = try make(planned, health: channelStage?.health, pool)
        step.channelStage = channelStage
        return step
    }

    private mutating func make(_ planned: PlannedStage, health: StageHealth?, _ pool: PacketPool)
        throws(PipelineError) -> SegmentStep
    {
        let keepsTime = planned.kind.keepsTime(planned.arguments)
        if let health, let environment {
            let supervisor = StageSupervisor(planned, health: health, environment: environment)
            let stage = StageBox(SupervisedStage(supervisor), context: context(pool))
            let step = step(stage, at: planned.location, keepsTime: keepsTime)
            (step.descriptor, step.supervisor) = (planned.kind.descriptor, supervisor)
            return step
        }
        do {
            let stage = try planned.kind.make(planned.arguments.hosted(by: environment?.host), context(pool))
            stage.context.isInFilter = planned.isInFilter
            return step(stage, at: planned.location, keepsTime: keepsTime)
        } catch { throw PipelineError(planned.explained(error), at: planned.location) }
    }

    /// A tee and the segments of its branches, which all begin on the tee's own thread; a branch that blocks goes on in its
    /// own.
    private mutating func makeTee(_ planned: PlannedStage, _ pool: PacketPool) throws(PipelineError)
        -> SegmentStep
    {
        let policy: BranchPolicy =
            switch planned.arguments.text("policy") {
            case "wait": .wait
            case "drop-oldest": .dropOldest
            default: .dropNewest
            }
        let capacity = planned.arguments.integer("queue") ?? 512
        var branches: [TeeBranch] = []
        for (index, stages) in planned.branches.enumerated() {
            let queue = TeeBranch(capacity: capacity, policy: policy)
            branches.append(queue)
            branch.append(index)
            try buildBranch(stages, from: queue)
            branch.removeLast()
        }
        return step(.tee(branches), pool, at: planned.location)
    }

    private mutating func buildBranch(_ stages: [PlannedStage], from queue: TeeBranch) throws(PipelineError) {
        guard let first = stages.first, blocks(first) else {
            return try build(stages, inlet: .branchInlet(queue))
        }
        // The tee's end of the branch stays on the tee's thread; a ring leads to the blocking stage.
        let ring = try ring(followsSource: false)
        let steps = [
            step(.branchInlet(queue), mainPool),
            step(.ringOutlet(ring, batchInterval: first.kind.descriptor.batchInterval), mainPool),
        ]
        mainSegments.append(PipelineSegment(linking: steps, hasOwnSource: false, isBranch: true))
        try build(stages, inlet: .ringInlet(ring))
    }
}
