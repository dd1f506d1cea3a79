import FreshetCore
import FreshetOverlay
import FreshetWire

/// The source of a stream or one of its viewers: one of the two is there. (Two berths and not an enum, whose payload
/// would be moved out and back at every call.)
struct StreamHost: Host, ~Copyable {
    private var source = Box<StreamSource>()
    private var viewer = Box<Viewer>()

    init(_ blueprint: HostBlueprint, host: Int32, life: Int32, _ line: inout HostLine) {
        if blueprint.plan(of: host).role == .source {
            source.put(StreamSource(blueprint, host: host, life: life, &line))
        } else {
            viewer.put(Viewer(blueprint, host: host, life: life, &line))
        }
    }

    mutating func receive(_ cargo: borrowing Cargo, from sender: PeerAddress, _ line: inout HostLine) {
        source.value?.pointee.receive(cargo, from: sender, &line)
        viewer.value?.pointee.receive(cargo, from: sender, &line)
    }

    mutating func receive(_ event: CoordinatorEvent, _ line: inout HostLine) {
        source.value?.pointee.receive(event, &line)
        viewer.value?.pointee.receive(event, &line)
    }

    mutating func advance(_ line: inout HostLine) {
        source.value?.pointee.advance(&line)
        viewer.value?.pointee.advance(&line)
    }

    mutating func catchUp(_ slept: Slept, _ line: inout HostLine) {
        viewer.value?.pointee.catchUp(slept, &line)
    }

    mutating func glance() -> Bool { viewer.value?.pointee.standing(at: .zero).isQuiet ?? false }

    mutating func glance(at request: HeardRequest) -> Bool {
        viewer.value?.pointee.glance(at: request) ?? false
    }

    mutating func finish(_ line: inout HostLine) {
        source.value?.pointee.finish(&line)
        viewer.value?.pointee.finish(&line)
    }

    mutating func standing(at now: Instant) -> HostStanding {
        if let viewer = viewer.value { return viewer.pointee.standing(at: now) }
        return HostStanding(deadline: source.look { $0.nextDeadline(at: now) } ?? nil, isQuiet: false)
    }
}
