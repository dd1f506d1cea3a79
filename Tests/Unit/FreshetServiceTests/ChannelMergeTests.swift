import FreshetCore
import FreshetEngine
import Testing

@testable import FreshetService

@Suite struct ChannelMergeTests {
    private static let options = """
        to: ['rtp://239.77.9.1:5004', 'rtmps://192.0.2.1/live/key'], ttl: 2, sdp: 'a.sdp', fec: 'rlc:10%', history: 2000,
        'ts-packets': 5, smoothing: 300, sign: 'a.key', announce: true, interface: 'lo', insecure: true,
        tree: true, listen: ':7400', token: 'fixed', 'require-token': true, children: 3, stripes: 2, parity: true,
        island: 'rtp://239.77.8.1:5004', cache: 'cache', 'cache-size': '100M', serve: ':7410', 'serve-rate': '9M',
        linger: 1, peers: true, hook: 'true',
        renditions: '90p:80k', record: 'a-%d.ts', segment: 10, 'keep-size': '1GB', duration: 900
        """

    private func merged(_ settings: String, closing: [String]) throws -> ChannelDefinition {
        let read = try configuration("{ publish: { rtmp: 1935 }, channels: { a: { \(settings) } } }")
        let original = read.channels[0].value
        var protection = Protection(name: "a")
        for setting in closing {
            let off = JSON5Value(content: .boolean(false), location: original.location)
            #expect(protection.take(setting, off, over: original) == true)
        }
        return try ChannelMerge(protection, over: original, in: read).definition(with: nil)
    }

    @Test(arguments: ["'rtp://239.77.1.1:5004'", "'a.ts'", "'publish', 'publish-key': 'key'"])
    func `any outputs can be turned off, and the others keep their protection`(source: String) throws {
        let outputs = ["to", "tree", "record", "http"]
        for choice in 1..<16 {
            let off = outputs.indices.filter { choice >> $0 & 1 == 1 }.map { outputs[$0] }
            let plan = try merged("source: \(source), \(Self.options)", closing: off).plan
            let isOn = [
                !plan.destinations.isEmpty, plan.has(.treeSource), plan.has(.records),
                plan.servesHTTP,
            ]
            #expect(isOn == outputs.map { !off.contains($0) }, "\(off)")
            #expect(plan.has(.encrypts) == (isOn[0] || isOn[1]), "\(off)")
            #expect(plan.treeTokens.joined().contains("fixed") == isOn[1], "\(off)")
        }
    }

    @Test(arguments: [
        "source: 'a.ts'", "source: 'a.ts', 'on-demand': true", "pipeline: 'demux input=a.ts ! channel-serve'",
    ])
    func `a channel that needs its HTTP output shows it to nobody`(settings: String) throws {
        #expect(try !merged(settings, closing: ["http"]).plan.servesHTTP)
    }
}
