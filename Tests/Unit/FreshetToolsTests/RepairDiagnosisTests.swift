import FreshetCore
import FreshetNet
import Testing

@testable import FreshetTools

@Suite struct RepairDiagnosisTests {
    /// What is wrong with the stream of `scene` at `url`.
    private func wrong(_ scene: RepairScene, at url: String = "rtp://239.1.1.1:5004", hasLoss: Bool = true)
        throws -> [Finding]
    {
        var tally = SenderTally(RepairScene.media, ssrc: 8)
        for index in Int64(0)..<100 where index != 50 || !hasLoss {
            tally.note(byteCount: 1328, sequence: UInt16(index), at: .zero + .milliseconds(10 * index))
        }
        var seen = StreamObservations(url: try StreamURL(url))
        seen.chosen = "eth0"
        seen.senders = [tally]
        seen.repair = scene.play().check
        return StreamDiagnosis(seen).findings.filter { $0.severity != .ok }
    }

    @Test(arguments: [
        (true, "rtp://239.1.1.1:5004", "port 5005, and this host's firewall"),
        (true, "rtp://0.0.0.0:6000", "port 6001, and this host's firewall"),
        (false, "rtp://239.1.1.1:5004", "239.1.1.1 port 5005; a firewall at the sender"),
        (false, "rtp://232.1.1.1:5004?source=192.0.2.1", "192.0.2.1 port 4321; a firewall at the sender"),
        (false, "rtp://0.0.0.0:6000", "192.0.2.1 port 4321; a firewall at the sender"),
    ])
    func `a blocked port is named in place of latency`(isHere: Bool, url: String, words: String)
        throws
    {
        let scene = RepairScene(isDelivered: !isHere, lostRequestCount: .max)
        let findings = try wrong(scene, at: url)
        #expect(findings.map(\.cause) == [.rtcpBlocked, .loss] && findings[0].severity == .problem)
        #expect(findings[0].text.contains(words))
        #expect(!findings.contains { $0.remedy?.contains(/--latency|source=/) == true })
        #expect(isHere || findings[0].remedy?.contains("--fec") == true)
        #expect(try wrong(scene, at: url, hasLoss: false).map(\.severity) == [.warning])
    }

    @Test(arguments: [
        (RepairScene.Reports.offer, "raise --latency"), (.noOffer, "offers no retransmissions"),
        (.foreign, "offers no retransmissions"), (.none, "no RTCP"),
    ])
    func `without a blocked port, loss gets the remedy that fits the sender`(
        reports: RepairScene.Reports, words: String
    ) throws {
        let findings = try wrong(RepairScene(reports: reports))
        let remedy = try #require(findings.first?.remedy)
        #expect(findings.map(\.cause) == [.loss] && remedy.contains(words) && !remedy.contains("firewall"))
        #expect(try wrong(RepairScene(reports: reports), hasLoss: false) == [])
    }
}
