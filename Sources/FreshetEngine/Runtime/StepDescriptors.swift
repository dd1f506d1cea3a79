internal import FreshetCore
internal import FreshetNet

/// Has a poller watch the descriptors of a loop's stages, and finds the stage of one that is ready.
struct StepDescriptors {
    /// The tag of a descriptor that belongs to no stage.
    static let otherTag = UInt32.max
    /// Marks the tag of a stage's control descriptor.
    private static let controlBit: UInt32 = 1 << 31

    /// Adds a descriptor with a tag to the poller.
    var add: (Int32, UInt32) throws(SystemCallError) -> Void = { _, _ in }
    /// The steps by their tags.
    private var tagged: [SegmentStep?] = []

    /// Watches those of `steps` that are new, also when their stages are made again, and forgets all others.
    mutating func watch(_ steps: [SegmentStep]) throws(StageError) {
        let wanted = Set(steps.map(\.id))
        tagged = tagged.map { step in step.flatMap { wanted.contains($0.id) ? $0 : nil } }
        let known = Set(tagged.compactMap { $0?.id })
        for step in steps where !known.contains(step.id) {
            let index = tagged.firstIndex { $0 == nil } ?? tagged.count
            if index == tagged.count { tagged.append(step) } else { tagged[index] = step }
            let watch = { [unowned step, add] () throws(StageError) in
                let media = step.stage.pollDescriptor
                let control = step.stage.controlDescriptor
                do throws(SystemCallError) {
                    if media >= 0 { try add(media, UInt32(index)) }
                    if control >= 0 { try add(control, UInt32(index) | Self.controlBit) }
                } catch { throw .failure(error.description) }
            }
            try watch()
            step.supervisor?.watch = watch
        }
    }

    /// Marks the descriptor with `tag` as readable. Returns false if its stage reads it at its next deadline.
    @inline(__always)
    func noteReady(tag: UInt32) -> Bool {
        guard tag != Self.otherTag, let stage = tagged[Int(tag & ~Self.controlBit)]?.stage else {
            return true
        }
        guard tag & Self.controlBit != 0 else {
            stage.context.isReadable = true
            return true
        }
        stage.context.isControlReadable = true
        return !stage.context.readsControlWithMedia
    }
}
