import FreshetCore
import FreshetOverlay
import FreshetWire
import Testing

/// Noise is valid RTP with a random SSRC and sequence number in every packet.
@Suite struct SourceCandidatesTests {
    /// Where noise comes from.
    enum Origin: CaseIterable {
        /// The source's host: one port, 50 ports, or a random port for each packet.
        case onePort, fiftyPorts, randomPorts
        /// Random ports of another host.
        case otherHost
    }

    private final class NoisyBench {
        let bench: DirectBench
        private let origin: Origin
        private let count: Int
        private var random = PRNG(seed: 5)
        private var bytes = rtp(0)
        private(set) var noiseCount = 0

        /// `count` packets of noise come every 10 ms.
        init(_ origin: Origin, count: Int, probation: Int, stays: Bool = false) {
            (self.origin, self.count) = (origin, count)
            bench = DirectBench {
                $0.probation = probation
                $0.stays = stays
            }
        }

        func run(_ periods: Int) throws {
            for _ in 0..<periods {
                for _ in 0..<count { sendNoise() }
                try bench.run(1)
            }
        }

        private func sendNoise() {
            let number = random.next()
            for (shift, index) in [2, 3, 8, 9, 10, 11].enumerated() {
                bytes[index] = UInt8(truncatingIfNeeded: number >> (8 * shift))
            }
            let portCount: UInt64 = origin == .onePort ? 1 : origin == .fiftyPorts ? 50 : 50_000
            let sender = PeerAddress(
                v4: origin == .otherHost ? 0xC000_0263 : 0xC000_0201,
                port: 10_000 + UInt16(random.below(portCount)))
            bench.host.receive(bytes, on: .media(0), from: sender)
            noiseCount += 1
        }

        /// What was delivered. Without probation, the very first packet is taken from anybody and is left out here.
        var stream: [PacketInfo] {
            Array(bench.delivered.dropFirst(bench.host.node.configuration.probation == 0 ? 1 : 0))
        }

        /// True if exactly the first `count` packets of each of `ssrcs` were delivered, in order.
        func isWhole(_ ssrcs: [UInt32], count: Int) -> Bool {
            stream.map(\.ssrc) == ssrcs.flatMap { Array(repeating: $0, count: count) }
                && stream.map(\.extendedSequence) == ssrcs.flatMap { _ in 0..<Int64(count) }
        }
    }

    @Test(arguments: Origin.allCases, [0, 16])
    func `a source that begins after noise is delivered whole, and alone`(origin: Origin, probation: Int)
        throws
    {
        for (count, stays, reports) in [
            (1, false, false), (1, true, true), (20, false, true), (20, true, false), (300, false, false),
        ] {
            let noisy = NoisyBench(origin, count: count, probation: probation, stays: stays)
            try noisy.run(count > 20 ? 3 : 40)
            let source = noisy.bench.add(ssrc: 2)
            try noisy.run(1)
            if reports { noisy.bench.report(source) }
            try noisy.run(19)
            #expect(noisy.isWhole([2], count: 20), "\(count) a period, stays \(stays), reports \(reports)")
            #expect(noisy.bench.count(.foreign) == noisy.noiseCount - (probation == 0 ? 1 : 0))
        }
    }

    @Test(arguments: [Origin.onePort, .fiftyPorts, .otherHost], [0, 16])
    func `more noise than can be held does not displace the source's first packet`(
        origin: Origin, probation: Int
    ) throws {
        let noisy = NoisyBench(origin, count: 1_500, probation: probation)
        try noisy.run(1)
        noisy.bench.add(ssrc: 2)
        try noisy.run(3)
        try noisy.bench.run(17)
        #expect(noisy.isWhole([2], count: 20))
    }

    @Test func `a flood from random ports of the source's host costs only the source's first packets`() throws
    {
        let noisy = NoisyBench(.randomPorts, count: 1_500, probation: 16)
        noisy.bench.add(ssrc: 2)
        try noisy.run(20)
        let numbers = noisy.stream.map(\.extendedSequence)
        #expect(noisy.bench.sources == [2] && numbers.count >= 17)
        #expect(numbers == Array(20 - Int64(numbers.count)..<20))
    }

    @Test(arguments: [0, 16], [false, true])
    func `noise fills neither a pause of the source nor the time between two sources`(
        probation: Int, stays: Bool
    ) throws {
        let noisy = NoisyBench(.randomPorts, count: 10, probation: probation, stays: stays)
        try noisy.run(5)
        for ssrc: UInt32 in [2, 4] {
            let source = noisy.bench.add(ssrc: ssrc)
            for isOn in [true, false, true] {
                source.isOn = isOn
                try noisy.run(30)
            }
            if stays { noisy.bench.report(source, isBye: true) }
            source.isOn = false
            try noisy.run(250)
        }
        #expect(noisy.isWhole([2, 4], count: 60))
    }

    @Test(arguments: [0, 16])
    func `a fast source loses nothing to noise that came first`(probation: Int) throws {
        let noisy = NoisyBench(.onePort, count: 10, probation: probation)
        try noisy.run(1)
        for number in 0..<1_000 {
            noisy.bench.host.receive(rtp(number), on: .media(0))
            if number % 100 == 0 { try noisy.run(1) }
        }
        #expect(noisy.isWhole([2], count: 1_000))
    }

    @Test(arguments: [0, 16])
    func `a slow source is followed among noise and earlier strays`(probation: Int) throws {
        let noisy = NoisyBench(.randomPorts, count: 5, probation: probation)
        try noisy.run(1)
        for stray in 0..<8 where probation > 0 {
            for number in 0..<3 {
                noisy.bench.host.receive(rtp(number, ssrc: UInt32(100 + 2 * stray)), on: .media(0))
            }
        }
        let source = noisy.bench.add(ssrc: 2)
        for _ in 0..<8 {
            source.isOn = true
            try noisy.run(1)
            source.isOn = false
            try noisy.run(30)
        }
        #expect(noisy.isWhole([2], count: 8))
    }

    @Test func `without probation, slow noise gets no more than its first packet through`() throws {
        let noisy = NoisyBench(.onePort, count: 1, probation: 0)
        try noisy.run(1)
        let source = noisy.bench.add(ssrc: 2)
        for _ in 0..<3 {
            source.isOn = true
            try noisy.bench.run(20)
            source.isOn = false
            try noisy.bench.run(250)
            try noisy.run(1)
        }
        #expect(noisy.isWhole([2], count: 60))
    }

    @Test func `a standby is recognised among noise`() throws {
        let noisy = NoisyBench(.randomPorts, count: 20, probation: 16, stays: true)
        let primary = noisy.bench.add(ssrc: 2)
        try noisy.run(30)
        let standby = noisy.bench.add(ssrc: 4)
        try noisy.run(60)
        #expect(noisy.bench.events.contains(.notice("a second source stands by: \(standby.address)")))
        primary.isOn = false
        try noisy.run(35)
        #expect(noisy.bench.sources == [2, 4])
    }
}
