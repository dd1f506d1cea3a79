import FreshetNet
import Testing

@Suite struct KernelCountersTests {
    @Test func `both layouts of the kernel's tables are read`() {
        let before = KernelCounters("Udp: InDatagrams NoPorts\nUdp: 10 1\nIp6InMcastPkts   \t5\n")
        let after = KernelCounters("Udp: InDatagrams NoPorts\nUdp: 25 3\nIp6InMcastPkts   \t9\n")
        #expect(after.growth(of: "UdpInDatagrams", "UdpNoPorts", since: before) == 17)
        #expect(after.growth(of: "Ip6InMcastPkts", "Unknown", since: before) == 4)
    }
}
