internal import FreshetCore
internal import FreshetNet

/// What the kernel's counters show of packets that this host has dropped during some time.
struct DropCounts {
    /// The packets that the reverse-path filter dropped.
    var reversePathCount = 0
    /// The multicast packets that passed it, and that no program has read.
    var filteredCount = 0
    var duration = Nanoseconds.zero

    /// True when anything was dropped.
    var hasDrops: Bool { reversePathCount > 0 || filteredCount > 0 }

    /// The drops of `family` while `body` runs.
    static func measure(_ family: SocketAddress.Family, during body: () throws(SystemCallError) -> Void)
        throws(SystemCallError) -> DropCounts
    {
        let start = MonotonicClock.now
        let before = KernelCounters.current
        try body()
        let after = KernelCounters.current
        let filteredCount =
            family == .ipv4
            ? after.growth(of: "IpExtInMcastPkts", since: before)
                - after.growth(of: "UdpInDatagrams", "UdpInErrors", "UdpIgnoredMulti", since: before)
            : after.growth(of: "Ip6InMcastPkts", since: before)
                - after.growth(
                    of: "Udp6InDatagrams", "Udp6InErrors", "Udp6IgnoredMulti", "Icmp6InMsgs", since: before)
        return DropCounts(
            reversePathCount: after.growth(of: "TcpExtIPReversePathFilter", since: before),
            filteredCount: filteredCount, duration: MonotonicClock.now - start)
    }

    /// The drops that other traffic does not explain, which is dropped at the rate of `background`. That rate may have
    /// grown by half meanwhile.
    func beyond(_ background: DropCounts) -> DropCounts {
        guard background.duration > .zero else { return self }
        let factor = 1.5 * Double(duration.count) / Double(background.duration.count)
        func excess(_ count: Int, over other: Int) -> Int { count - Int(factor * Double(max(0, other))) }
        return DropCounts(
            reversePathCount: excess(reversePathCount, over: background.reversePathCount),
            filteredCount: excess(filteredCount, over: background.filteredCount), duration: duration)
    }
}
