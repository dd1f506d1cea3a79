internal import FreshetCore

/// Removes stages from the segments of a running loop, and attaches branches. The other stages keep their packets.
struct SegmentEditor {
    private(set) var segments: [PipelineSegment]
    /// The segments in which the removed stages finish.
    private(set) var retiring: [PipelineSegment] = []
    private let pool: PacketPool

    init(_ loop: Loop) {
        segments = loop.segments
        pool = loop.pool
    }

    /// Takes `stage` out of its segment, and ends it. Returns false if that segment is just ending.
    mutating func remove(_ stage: ChannelStage, isRestarting: Bool) -> Bool {
        guard let (number, index) = find(stage) else { return true }
        if segments[number].isDone {
            retiring.append(segments.remove(at: number))
            return true
        }
        guard !segments[number].isEnding, index > 0 else { return false }
        var steps = segments[number].steps
        let removed = steps.remove(at: index)
        // An output passes its packets on, and the next one may not have taken them yet.
        let input = steps[index - 1].output
        while !input.pointee.isFull, let packet = removed.output.pointee.popLast() {
            input.pointee.prepend(packet)
        }
        if index == steps.count { steps.append(step(.tee([]))) }
        replace(number, by: steps)
        let ending = PipelineSegment(linking: [removed, step(.tee([]))], hasOwnSource: true, isBranch: true)
        ending.stop(isRestarting: isRestarting)
        retiring.append(ending)
        return true
    }

    /// Feeds `queue`, with which the `added` segments begin, from `stage`. Returns false if that stage has ended.
    mutating func attach(_ added: [PipelineSegment], by queue: TeeBranch, after stage: ChannelStage) -> Bool {
        guard let (number, index) = find(stage), !segments[number].isEnding else { return false }
        let steps = segments[number].steps
        var branches: [TeeBranch] = []
        if case .tee(let present)? = steps.dropFirst(index + 1).first?.link {
            branches = present
        } else if index + 1 < steps.count {
            branches = [TeeBranch(capacity: queue.capacity, policy: queue.policy)]
            let rest = PipelineSegment(
                linking: [step(.branchInlet(branches[0]))] + steps[(index + 1)...], hasOwnSource: false,
                isBranch: true)
            rest.resume()
            segments.append(rest)
        }
        // The new branch may need each packet at once.
        steps[0].stage.context.gatherInterval = .zero
        replace(number, by: steps[...index] + [step(.tee(branches + [queue]))])
        segments += added
        return true
    }

    /// Drops the branches that lead nowhere, numbers the others, and gives the pool space for what they may hold.
    mutating func finish(packetLimit: Int) {
        for number in segments.indices where !segments[number].isBranch { prune(number, branch: []) }
        segments.removeAll { segment in
            guard !segment.isDone, case .branchInlet(let queue)? = segment.steps[0].link else { return false }
            return queue.isClosed
        }
        let heldCounts = segments.flatMap(\.steps).map { step in
            if case .branchInlet(let queue)? = step.link { return queue.capacity }
            return step.channelStage.map { $0.planned.kind.heldCount($0.planned.arguments) } ?? 0
        }
        pool.grow(to: heldCounts.reduce(packetLimit, +))
    }

    private mutating func prune(_ number: Int, branch: [Int]) {
        defer { for step in segments[number].steps { step.branch = branch } }
        let steps = segments[number].steps
        guard case .tee(let branches)? = steps.last?.link, !segments[number].isEnding else { return }
        for (index, queue) in branches.enumerated() {
            let fed = segments.firstIndex { segment in
                guard case .branchInlet(let own)? = segment.steps[0].link else { return false }
                return own === queue
            }
            if let fed { prune(fed, branch: branch + [index]) }
        }
        let open = branches.filter { !$0.isClosed }
        if open.count < branches.count { replace(number, by: steps.dropLast() + [step(.tee(open))]) }
        if open.isEmpty, steps.count == 2, case .branchInlet(let queue)? = steps[0].link { queue.close() }
    }

    private func find(_ stage: ChannelStage) -> (segment: Int, step: Int)? {
        for (number, segment) in segments.enumerated() {
            if let index = segment.steps.firstIndex(where: { $0.channelStage === stage }) {
                return (number, index)
            }
        }
        return nil
    }

    private mutating func replace(_ number: Int, by steps: [SegmentStep]) {
        segments[number] = PipelineSegment(
            linking: steps, hasOwnSource: segments[number].hasOwnSource, isBranch: segments[number].isBranch)
        segments[number].resume()
    }

    private func step(_ link: SegmentStep.Link) -> SegmentStep {
        let stage = link.stage(context: StageContext(pool: pool, random: PRNG(seed: 0)))
        let step = SegmentStep(stage, at: nil, batchCapacity: EngineOptions().batchCapacity)
        step.link = link
        return step
    }
}
