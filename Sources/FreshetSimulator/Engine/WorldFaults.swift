import FreshetCore
import FreshetStages

/// What breaks and what recovers.
extension World where Node: ~Copyable {
    /// Fault `index` happens.
    mutating func breaks(_ index: Int) {
        if scenario.faults[faults.items[index].plan].action == .crashBridge {
            faults.items[index].station = hostContext.checkers.paths.bridge(of: faults.items[index].segment)
            if faults.items[index].station < 0 {
                hostContext.checkers.fail(.paths, -1, "there is no bridge to crash")
            }
        }
        let item = faults.items[index]
        let plan = scenario.faults[item.plan]
        digest.mix(now, 5, item.segment, item.station, Int32(index))
        switch plan.action {
        case .cut:
            cut(item, plan.direction, true)
        case .slow: setRate(plan.rate, item)
        case .cutMulticast:
            if item.segment >= 0 { net.segments[Int(item.segment)].isMulticastCut = true }
        case .crash, .crashBridge, .leave:
            guard item.station >= 0, net.stations[Int(item.station)].isPresent else { return }
            if plan.action == .leave {
                touch(item.station) { $0.finish(&$1) }
                post(.close, from: item.station)
            }
            depart(item.station)
        }
        if item.lasting > .zero {
            queue.insert(.remedy, at: now + item.lasting, target: Int32(index), extra: item.station)
        }
    }

    /// Fault `index` is over; −1: a host comes for the first time.
    mutating func endFault(_ index: Int, extra: Int32) {
        if index < 0 { return arrive(extra) }
        let item = faults.items[index]
        switch scenario.faults[item.plan].action {
        case .cut: cut(item, scenario.faults[item.plan].direction, false)
        case .cutMulticast: if item.segment >= 0 { net.segments[Int(item.segment)].isMulticastCut = false }
        case .crash, .crashBridge, .leave: arrive(item.station)
        case .slow: setRate(nil, item)
        }
    }

    /// The links of a fault's host carry `rate` bits a second; `nil`: as much as the scenario says.
    private mutating func setRate(_ rate: Int?, _ item: FaultSchedule.Item) {
        guard item.station >= 0 else { return }
        let station = net.stations[Int(item.station)]
        let (plan, direction) = (scenario.hosts[Int(station.plan)], scenario.faults[item.plan].direction)
        for path in 0..<station.attachments.count where station.attachments[path] >= 0 {
            let attachment = net.attachments[Int(station.attachments[path])]
            let links: [(Int32, LinkModel.Configuration, FaultPlan.Direction)] = [
                (attachment.up, plan.up, .up), (attachment.down, plan.down, .down),
            ]
            for (link, given, linkDirection) in links
            where link >= 0 && (direction == linkDirection || direction == .both) {
                var configuration = given
                configuration.rate = rate ?? given.rate
                let seed = UInt64(link) &+ UInt64(bitPattern: now.nanoseconds)
                net.links[Int(link)].model = LinkModel(configuration, seed: seed, beginning: .zero)
            }
        }
    }

    private mutating func cut(
        _ item: FaultSchedule.Item, _ direction: FaultPlan.Direction, _ isCut: Bool
    ) {
        if item.segment >= 0 {
            if direction != .down { net.segments[Int(item.segment)].isUpCut = isCut }
            if direction != .up { net.segments[Int(item.segment)].isDownCut = isCut }
            return
        }
        let attachmentIndices = net.stations[Int(item.station)].attachments
        catchUp(item.station)
        for path in 0..<attachmentIndices.count where attachmentIndices[path] >= 0 {
            let attachmentIndex = attachmentIndices[path]
            if direction != .down { net.attachments[Int(attachmentIndex)].isUpCut = isCut }
            if direction == .up { continue }
            net.attachments[Int(attachmentIndex)].isDownCut = isCut
            let group = Int(net.attachments[Int(attachmentIndex)].group)
            if !net.groups[group].isPersonal {
                net.groups[group].wake(Int(net.attachments[Int(attachmentIndex)].member))
            }
        }
    }

    /// A host comes, as new.
    mutating func arrive(_ node: Int32) {
        guard !net.stations[Int(node)].isPresent else { return }
        net.stations[Int(node)].isPresent = true
        net.stations[Int(node)].life += 1
        net.stations[Int(node)].scheduledAt = .distantFuture
        if net.stations[Int(node)].role == .receiver { hostContext.checkers.presence(node, true) }
        let attachmentIndices = net.stations[Int(node)].attachments
        for path in 0..<attachmentIndices.count where attachmentIndices[path] >= 0 {
            let attachmentIndex = attachmentIndices[path]
            let attachment = net.attachments[Int(attachmentIndex)]
            net.groups[Int(attachment.group)].isPresent[Int(attachment.member)] = true
            net.groups[Int(attachment.group)].passedCount[Int(attachment.member)] =
                passings[Int(attachment.group)].end
            net.groups[Int(attachment.group)].wake(Int(attachment.member))
        }
        create(node)
        touch(node) { $0.advance(&$1) }
        if blueprint.isInTree(node) { dial(node) }
    }

    /// A host is gone.
    private mutating func depart(_ node: Int32) {
        catchUp(node)
        net.stations[Int(node)].isPresent = false
        net.stations[Int(node)].scheduledAt = .distantFuture
        hostContext.checkers.presence(node, false)
        let attachmentIndices = net.stations[Int(node)].attachments
        for path in 0..<attachmentIndices.count where attachmentIndices[path] >= 0 {
            let attachmentIndex = attachmentIndices[path]
            let attachment = net.attachments[Int(attachmentIndex)]
            net.groups[Int(attachment.group)].leave(Int(attachment.member))
        }
        control.current[node] = nil
        destroy(node)
    }
}
