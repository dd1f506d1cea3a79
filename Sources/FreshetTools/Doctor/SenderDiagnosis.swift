internal import FreshetCore
internal import FreshetNet

/// From the senders that were seen beside a stream's own to findings: echoes of the stream, and other streams.
struct SenderDiagnosis {
    private let main: SenderTally
    private let rivals: [SenderTally]
    private let isGroup: Bool

    init(_ main: SenderTally, beside others: [SenderTally], isGroup: Bool) {
        self.main = main
        self.isGroup = isGroup
        // One that ends before the other begins has restarted.
        rivals = others.filter {
            $0.packetCount >= StreamDiagnosis.leastPacketCount && $0.first < main.last && main.first < $0.last
        }
    }

    var findings: [Finding] { [echo, otherStreams].compactMap { $0 } }

    private var echo: Finding? {
        guard let echo = rivals.first(where: main.repeats) else { return nil }
        return .problem(
            .echo,
            "\(echo.address) sends an echo of the stream of \(main.address), so plain players get each packet twice",
            "stop the relay at \(echo.address.host), or give it another destination")
    }

    private var otherStreams: Finding? {
        let others = rivals.filter { !main.repeats($0) }
        guard let rival = others.first else { return nil }
        let canChoose = isGroup && !rival.address.isSameHost(as: main.address)
        return .problem(
            .twoSenders,
            "\(others.count == 1 ? "two" : "\(others.count + 1)") senders use this address: "
                + ([main] + others).map(\.address.description).joined(separator: ", ")
                + "; a receiver keeps the first that it hears",
            "stop one, or give it another address or port"
                + (canChoose ? "; or choose one with source=\(main.address.host)" : ""))
    }
}
