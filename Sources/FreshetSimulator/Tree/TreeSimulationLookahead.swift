import FreshetCore
import FreshetOverlay

/// Has the memory fetched that the next events need. Of ten thousand members none is in a cache when its turn comes, and
/// waiting for it, pointer after pointer, takes longer than all else. Each step follows the pointers that the step before
/// has fetched (Chen, Ailamaki, Gibbons, Mowry, "Improving hash join performance through prefetching", ICDE 2004, §5).
/// A run is the same without it.
extension TreeSimulation {
    /// To be called before each event.
    @inline(never)
    func lookAhead() {
        if let event = coming(6) { fetchHost(event) }
        if let event = coming(4) { fetchTables(event) }
        if let event = coming(2) { fetchEntries(event) }
        if let event = coming(0) { fetchRepairEntries(event) }
    }

    /// The event behind `distance` others, if it is known and for somebody who is there.
    @inline(__always)
    private func coming(_ distance: Int) -> Event<TreeEventKind>? {
        guard let event = queue.peek(behind: distance), event.target >= 0, isAlive[Int(event.target)] else {
            return nil
        }
        return event
    }

    @inline(__always)
    private func packet(_ event: Event<TreeEventKind>) -> Expectation {
        .packet(
            TreeSimulation.firstSequence + Int64(event.cargo), stripe: Int(event.cargo) % scenario.stripeCount
        )
    }

    @inline(__always)
    private func fetchHost(_ event: Event<TreeEventKind>) {
        let index = Int(event.target)
        Prefetch.value(at: hosts + index, byteCount: TreeHost.packetPathByteCount)
        ArrayPlace(map.spots).prefetch(from: index)
        switch event.kind {
        case .packet, .repair: Prefetch.value(at: views + index)
        case .datagram, .repairControl: inFlight.prefetch(event.cargo)
        default: Prefetch.value(at: lives + index)
        }
    }

    @inline(__always)
    private func fetchTables(_ event: Event<TreeEventKind>) {
        let host = hosts + Int(event.target)
        switch event.kind {
        case .packet, .repair:
            host.pointee.node.prefetchTables(for: packet(event))
            fetchRepair(of: host)
        case .datagram, .repairControl:
            inFlight.prefetchBytes(event.cargo)
            host.pointee.node.prefetchTables(for: .datagram)
            if event.kind == .datagram { Prefetch.value(at: host) } else { fetchRepair(of: host) }
        case .wake where host.pointee.wakeAt == event.time:
            host.pointee.node.prefetchTables(for: .deadline)
            if host.pointee.nodeDue <= event.time { Prefetch.value(at: host) }
            if host.pointee.repairDue <= event.time { fetchRepair(of: host) }
            return
        default: return
        }
        ArrayPlace(host.pointee.peers).prefetch(byteCount: 64)
    }

    @inline(__always)
    private func fetchRepair(of host: UnsafeMutablePointer<TreeHost>) {
        guard let repair = host.pointee.repair.value else { return }
        Prefetch.value(at: repair, byteCount: HopRepair.packetPathByteCount)
    }

    @inline(__always)
    private func fetchEntries(_ event: Event<TreeEventKind>) {
        let host = hosts + Int(event.target)
        switch event.kind {
        case .packet, .repair:
            host.pointee.node.prefetchEntries(for: packet(event))
            host.pointee.repair.value?.pointee.prefetchTables(for: packet(event))
        case .datagram, .repairControl:
            let link = host.pointee.link(to: event.extra)
            if link >= 0 { host.pointee.node.prefetch(link: link) }
            if event.kind == .datagram { return host.pointee.node.prefetchEntries(for: .datagram) }
            host.pointee.repair.value?.pointee.prefetchTables(for: .datagram)
        case .wake where host.pointee.wakeAt == event.time:
            host.pointee.node.prefetchEntries(for: .deadline)
            if host.pointee.repairDue <= event.time {
                host.pointee.repair.value?.pointee.prefetchTables(for: .deadline)
            }
        default: break
        }
    }

    @inline(__always)
    private func fetchRepairEntries(_ event: Event<TreeEventKind>) {
        let host = hosts + Int(event.target)
        guard let repair = host.pointee.repair.value else { return }
        switch event.kind {
        case .packet, .repair: repair.pointee.prefetchEntries(for: packet(event))
        case .wake where host.pointee.repairDue <= event.time: repair.pointee.prefetchEntries(for: .deadline)
        case .repairControl:
            let link = host.pointee.link(to: event.extra)
            if link >= 0 { repair.pointee.prefetch(link: link) }
        default: break
        }
    }
}
