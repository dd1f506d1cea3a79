import FreshetCore
import FreshetOverlay
import FreshetWire

/// How the nodes of a scenario are configured.
extension HostBlueprint {
    /// The paths on which `host` listens to the source itself; none for a member of the tree.
    func directPaths(of host: Int32) -> [Int] { plan(of: host).via == .group ? paths(of: host) : [] }

    /// True if `host` is a member of the tree.
    func isInTree(_ host: Int32) -> Bool {
        scenario.coordinator != nil && (host == source || plan(of: host).via != .group)
    }

    /// The node of viewer `host`.
    func viewerConfiguration(_ host: Int32, random: inout PRNG) -> StreamNode.Configuration {
        var configuration = nodeConfiguration(host)
        let mode = scenario.repair.mode
        configuration.repair = mode == .unicast || mode == .group ? .on : .off
        let ssrc = UInt32(truncatingIfNeeded: random.next())
        for path in directPaths(of: host) {
            // Only a viewer with an address of its own sends its NACKs to the source alone.
            var direct = DirectPath.Configuration(
                address: mode == .unicast
                    ? address(of: host, path: path, .media) : SimulatedAddress.group(path: path, .media))
            if mode == .group {
                direct.group = GroupPath.Configuration(control: SimulatedAddress.group(path: path, .control))
                direct.group?.repair = memberConfiguration(ssrc: ssrc)
            }
            configuration.paths.append(direct)
        }
        return configuration
    }

    /// The source's sender, with the history and budget that `udp-send` has by default. Each path is a channel.
    var senderConfiguration: SenderConfiguration {
        let mode = scenario.repair.mode
        var destinations = paths(of: source).map { path in
            var group = SenderDestination(SimulatedAddress.group(path: path, .media), channel: path)
            group.isJoined = mode == .group
            return group
        }
        // Each viewer has its own retransmissions, while the group brings it the media and the reports.
        for host in hosts where mode == .unicast && host != source {
            for path in directPaths(of: host) {
                var viewer = SenderDestination(address(of: host, path: path, .media), channel: path)
                viewer.hasControl = false
                destinations.append(viewer)
            }
        }
        var repair = SenderConfiguration.Repair(
            history: max(.seconds(1), scenario.latency), budgetPercent: 100)
        repair.unicast.budgetFloor = carried(repair.unicast.budgetFloor)
        repair.group.repairBurst = carried(repair.group.repairBurst)
        repair.group.groupSizeEstimate = UInt64(max(1, scenario.repair.groupSizeEstimate))
        var configuration = SenderConfiguration(
            destinations: destinations, repair: mode == .unicast || mode == .group ? repair : nil)
        configuration.reportInterval = scenario.stream.heartbeat
        return configuration
    }

    /// The node by which the source feeds the tree; `nil` if there is no tree.
    var sourceConfiguration: StreamNode.Configuration? {
        guard isInTree(source) else { return nil }
        var configuration = nodeConfiguration(source)
        configuration.delivers = false
        configuration.tree?.node.join.role = .source
        configuration.tree?.node.join.epoch = ssrc
        let path = paths(of: source)[0]
        configuration.tree?.node.join.multicast = MulticastOffer(
            group: SimulatedAddress.group(path: path, .media),
            source: address(of: source, path: path, .media),
            island: scenario.hosts.contains(where: \.isBridge) ? SimulatedAddress.island(path: path) : nil)
        return configuration
    }

    private func nodeConfiguration(_ host: Int32) -> StreamNode.Configuration {
        var configuration = StreamNode.Configuration()
        configuration.admitsAnyPayload = true
        configuration.decodesFEC = false
        configuration.latency = scenario.latency
        // It is emptied after each datagram.
        configuration.queueLimit = 4
        guard isInTree(host) else { return configuration }
        let children = plan(of: host).children
        var tree = TreePath.Configuration()
        tree.node.join.stream = CoordinatorPlan.stream
        tree.node.join.addresses = [address(of: host, path: paths(of: host)[0], .tree)]
        tree.node.join.childLimit = UInt32(children ?? 0)
        tree.node.join.forwards = children != 0
        tree.repair.latency = scenario.latency
        if host != source, plan(of: host).via == .both {
            tree.multicast = plan(of: host).isBridge ? .bridge : .receive
            // The packets by which a group is ahead of the tree come at once.
            configuration.queueLimit = 64
        }
        // The defaults reserve memory for a thousand children.
        tree.repair.childLimit =
            32 + (children ?? (host == source ? 125 : 4)) * 8 * (scenario.coordinator?.stripeCount ?? 1)
        configuration.tree = tree
        return configuration
    }
}
