import FreshetCore
import FreshetOverlay
import FreshetWire

/// The source of a stream or one of its viewers: one of the two is there. (Two boxes and not an enum, whose payload would
/// be moved out and back at every call.)
struct StreamHost: Host, ~Copyable {
    private var source = Box<StreamSource>()
    private var viewer = Box<Viewer>()

    init(_ blueprint: HostBlueprint, host: Int32, life: Int32, _ hostContext: inout HostContext) {
        if blueprint.plan(of: host).role == .source {
            source.put(StreamSource(blueprint, host: host, life: life, &hostContext))
        } else {
            viewer.put(Viewer(blueprint, host: host, life: life, &hostContext))
        }
    }

    mutating func receive(
        _ cargo: borrowing Cargo, from sender: PeerAddress, _ hostContext: inout HostContext
    ) {
        source.value?.pointee.receive(cargo, from: sender, &hostContext)
        viewer.value?.pointee.receive(cargo, from: sender, &hostContext)
    }

    mutating func receive(_ event: CoordinatorEvent, _ hostContext: inout HostContext) {
        source.value?.pointee.receive(event, &hostContext)
        viewer.value?.pointee.receive(event, &hostContext)
    }

    mutating func advance(_ hostContext: inout HostContext) {
        source.value?.pointee.advance(&hostContext)
        viewer.value?.pointee.advance(&hostContext)
    }

    mutating func catchUp(_ slept: Slept, _ hostContext: inout HostContext) {
        viewer.value?.pointee.catchUp(slept, &hostContext)
    }

    mutating func glance() -> Bool { viewer.value?.pointee.standing(at: .zero).isQuiet ?? false }

    mutating func glance(at request: HeardRequest) -> Bool {
        viewer.value?.pointee.glance(at: request) ?? false
    }

    mutating func finish(_ hostContext: inout HostContext) {
        source.value?.pointee.finish(&hostContext)
        viewer.value?.pointee.finish(&hostContext)
    }

    mutating func standing(at now: Instant) -> HostStanding {
        if let viewer = viewer.value { return viewer.pointee.standing(at: now) }
        return HostStanding(deadline: source.look { $0.nextDeadline(at: now) } ?? nil, isQuiet: false)
    }
}
