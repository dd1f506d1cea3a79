import FreshetCore
import FreshetNet
import Testing

@testable import FreshetEngine

struct FormatProbeTests {
    private let packet: [UInt8] = [0x47] + Array(repeating: 0, count: 187)

    private func rtp(type: UInt8, ssrc: UInt8 = 2) -> [UInt8] {
        [0x80, type, 0, 1, 0, 0, 0, 0, 0, 0, 0, ssrc]
    }

    private func verdicts(_ scheme: String, _ datagrams: [UInt8]...) throws -> [FormatProbe.Verdict] {
        var probe = FormatProbe(try StreamURL(scheme + "://127.0.0.1:5004"))
        var verdicts: [FormatProbe.Verdict] = []
        for datagram in datagrams { verdicts.append(probe.judge(datagram.span.bytes)) }
        return verdicts
    }

    @Test(arguments: ["rtp", "udp", "rist"])
    func `MPEG-TS stays with the receiver, with or without RTP`(scheme: String) throws {
        let found = try verdicts(scheme, packet, rtp(type: 33) + packet, rtp(type: 96) + packet, [])
        #expect(found == [.transportStream, .transportStream, .transportStream, .undecided])
    }

    @Test func `stray packets do not take an RTP input from the receiver`() throws {
        let found = try verdicts(
            "rtp", [1, 2, 3], rtp(type: 0) + [1], rtp(type: 0, ssrc: 4) + [1], rtp(type: 200, ssrc: 4) + [1])
        #expect(found.allSatisfy { $0 == .undecided })
    }

    @Test func `other formats are named`() throws {
        let audio = rtp(type: 14) + [1]
        #expect(try verdicts("rtp", audio, audio) == [.undecided, .other("RTP of payload type 14")])
        let video = rtp(type: 96) + [1]
        #expect(try verdicts("rtp", video, video).last == .other("RTP of payload type 96"))
        #expect(try verdicts("udp", Array("FLV".utf8)) == [.other("not MPEG-TS")])
        #expect(try verdicts("rist", [0, 0, 0x88, 0xB5, 0]) == [.other("RIST Main Profile")])
    }
}
