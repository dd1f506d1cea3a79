import FreshetCoordinator
import FreshetCore
import FreshetOverlay
import FreshetWire

/// Between the members of a tree and their coordinator. A message takes as long as a datagram on idle links. It is never
/// lost, but waits while a link on its route is cut.
extension World where Node: ~Copyable {
    /// Between two attempts to get through a cut link, and before a closed connection is opened again.
    private static var retryInterval: Nanoseconds { .milliseconds(200) }

    /// `host` opens a connection after `pause`, which takes a round trip.
    mutating func dial(_ host: Int32, after pause: Nanoseconds = .zero) {
        let time = now + pause + blueprint.roundTrips[Int(host)]
        queue.insert(.connects, at: time, target: host, cargo: net.stations[Int(host)].life)
    }

    /// The connection that `host` dialled in its life `life` opens.
    mutating func connects(_ host: Int32, life: Int32) {
        guard net.stations[Int(host)].isPresent, net.stations[Int(host)].life == life else { return }
        guard net.isConnected(host, net.source) else { return dial(host, after: Self.retryInterval) }
        control.open(for: host)
        touch(host) { $0.receive(.connected(routers: []), &$1) }
    }

    /// `host` sends `item` to the coordinator, if it is connected.
    mutating func post(_ item: CoordinatorHost.Item, from host: Int32) {
        guard let number = control.current[host] else { return }
        control.connections[Int(number)].toCoordinator.append(item)
        queue.insert(.reachesCoordinator, at: now + net.delay(host, net.source, scenario), target: number)
    }

    /// The oldest item of connection `number` reaches the coordinator.
    mutating func reachesCoordinator(_ number: Int32) {
        let host = control.connections[Int(number)].host
        guard net.isConnected(host, net.source) else {
            return queue.insert(.reachesCoordinator, at: now + Self.retryInterval, target: number)
        }
        digest.mix(now, 6, host, number, 0)
        let time = coordinatorTime
        switch control.connections[Int(number)].toCoordinator.removeFirst() {
        case .close: control.coordinator.value?.pointee.disconnected(UInt32(number), now: time)
        case .message(let message):
            let observed = blueprint.address(of: host, path: firstPath(of: host), .tree)
            control.coordinator.value?.pointee.receive(
                message, from: UInt32(number), observed: observed, now: time)
        }
        drainCoordinator()
    }

    /// The oldest item of connection `number` reaches its member.
    mutating func reachesClient(_ number: Int32) {
        let host = control.connections[Int(number)].host
        guard net.isConnected(host, net.source) else {
            return queue.insert(.reachesClient, at: now + Self.retryInterval, target: number)
        }
        let item = control.connections[Int(number)].toMember.removeFirst()
        guard control.current[host] == number else { return }
        digest.mix(now, 7, host, number, 0)
        switch item {
        case .message(let message): touch(host) { $0.receive(.message(message), &$1) }
        case .close:
            control.current[host] = nil
            touch(host) { $0.receive(.disconnected, &$1) }
            dial(host, after: Self.retryInterval)
        }
    }

    /// A deadline of the coordinator has come.
    mutating func coordinatorIsDue() {
        guard control.scheduledAt == now else { return }
        control.scheduledAt = .distantFuture
        let time = coordinatorTime
        control.coordinator.value?.pointee.advance(to: time)
        drainCoordinator()
    }

    private var coordinatorTime: Instant { net.stations[Int(net.source)].clock.reading(at: now) }

    private mutating func drainCoordinator() {
        guard let coordinator = control.coordinator.value else { return }
        while let output = coordinator.pointee.nextMessage() {
            // A member that is only taken for dead may come back: its connection ends without a word.
            if !output.closes || output.isFinal { reply(.message(output.message), on: output.connection) }
            if output.closes { reply(.close, on: output.connection) }
        }
        guard let deadline = control.coordinator.look({ $0.nextDeadline }) ?? nil else { return }
        let time = max(net.stations[Int(net.source)].clock.time(of: deadline), now + .milliseconds(1))
        guard time < control.scheduledAt else { return }
        control.scheduledAt = time
        queue.insert(.coordinatorDeadline, at: time, target: 0)
    }

    private mutating func reply(_ item: CoordinatorHost.Item, on number: UInt32) {
        control.connections[Int(number)].toMember.append(item)
        let delay = net.delay(net.source, control.connections[Int(number)].host, scenario)
        queue.insert(.reachesClient, at: now + delay, target: Int32(number))
    }
}

extension Topology {
    /// True if datagrams pass both ways between `a` and `b` on some path.
    func isConnected(_ a: Int32, _ b: Int32) -> Bool {
        a == b
            || (0..<paths.count).contains { path in
                let attachmentIndices = [a, b].map { stations[Int($0)].attachments[path] }
                guard attachmentIndices.allSatisfy({ $0 >= 0 }) else { return false }
                let ends = attachmentIndices.map { attachments[Int($0)] }
                if ends.contains(where: { $0.isUpCut || $0.isDownCut }) { return false }
                return ends[0].segment == ends[1].segment
                    || !ends.contains {
                        segments[Int($0.segment)].isUpCut || segments[Int($0.segment)].isDownCut
                    }
            }
    }
}
