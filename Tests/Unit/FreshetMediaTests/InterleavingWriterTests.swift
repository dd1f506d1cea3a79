import FreshetCore
import Testing

@testable import FreshetMedia

/// Live outputs of a stream that stalls and then goes on, while one of its tracks lags.
@Suite struct InterleavingWriterTests {
    private static let packetsPerSecond = 500

    let clips: Clips

    init() throws { clips = try Clips() }

    /// The packets of a clip, in which those of `pid` come `milliseconds` late.
    private func packets(delaying pid: UInt16, by milliseconds: Int) throws -> [[UInt8]] {
        let clip = try clips.show(
            "a.ts", seconds: 12, "-muxrate \(Self.packetsPerSecond * 188 * 8)")
        let lag = milliseconds * Self.packetsPerSecond / 1000
        let arrivals = TransportEdits.packets(try Clips.read(clip)).enumerated().map { index, packet in
            (place: index + (TransportEdits.pid(packet) == pid ? lag : 0), packet: packet)
        }
        return arrivals.sorted { $0.place < $1.place }.map(\.packet)
    }

    /// What HLS and MP4 make of `packets`, with a stall after each of `seconds`.
    private func outputs(of packets: [[UInt8]], stallingAt seconds: [Int]) throws -> [Contents] {
        var hls: [UInt8] = []
        var mp4: [UInt8] = []
        let bench = try LiveBench()
        bench.outputs = [
            try .hls(of: bench.ring, variants: { [] }, deliver: { hls += $0.bytes }, report: { _ in }),
            try .mp4(of: bench.ring) {
                mp4 += $0
                return true
            } report: { _ in
            },
        ]
        let stalls = seconds.map { $0 * Self.packetsPerSecond }
        for (index, packet) in packets.enumerated() {
            if stalls.contains(index) { try bench.stall() }
            try bench.play(packet)
        }
        try bench.finish()
        return try [Contents(clips.write("out.ts", hls)), Contents(clips.write("out.mp4", mp4))]
    }

    @Test(arguments: [0x100, 0x101] as [UInt16], [300, 1500])
    func `a stall loses no frame of a lagging track`(pid: UInt16, milliseconds: Int) throws {
        let packets = try packets(delaying: pid, by: milliseconds)
        let steady = try outputs(of: packets, stallingAt: [])
        let stalled = try outputs(of: packets, stallingAt: [5, 8])
        #expect(steady.allSatisfy { $0.pictures.count > 250 && $0.audio.joined().count > 450 })
        #expect(stalled == steady)
    }
}
