import FreshetWire
import Testing

@Suite struct PeerSignalTests {
    @Test(arguments: [
        ("udp", "b3b20d51-ad87.local", true), ("UDP", "10.1.1.3", true), ("udp", "fd00::7", true),
        ("udp", "203.0.113.7", true), ("udp", "203.0.113.8", false), ("udp", "127.0.0.1", false),
        ("udp", "169.254.0.1", false), ("udp", "239.1.1.1", false), ("udp", "example.com", false),
        ("udp", "a.example.local", false), ("tcp", "10.1.1.3", false), ("udp", "10.1.1.3\r\na=x", false),
        ("udp", " 10.1.1.3", false), ("udp", "2001:db8::1", false),
    ])
    func `a candidate names the local network or its sender`(transport: String, host: String, isSafe: Bool)
        throws
    {
        let signal = PeerSignal.candidate("candidate:1 1 \(transport) 2113937151 \(host) 4992 typ host")
        #expect(signal.isSafe(from: try #require(PeerAddress("203.0.113.7:1"))) == isSafe)
    }

    @Test func `an IPv6 sender may name another address of its subnet`() throws {
        let signal = PeerSignal.candidate("candidate:1 1 udp 1 2001:db8::1 4992 typ srflx")
        #expect(signal.isSafe(from: try #require(PeerAddress("[2001:db8::2]:1"))))
        #expect(!signal.isSafe(from: try #require(PeerAddress("[2001:db8:0:1::2]:1"))))
    }

    @Test(arguments: [
        ("", true), ("m=video 9 UDP/TLS/RTP/SAVPF 96\r\n", false),
        ("a=Candidate:1 1 udp 1 192.0.2.1 9 typ host\r\n", false), ("\ra=candidate:1\n", false),
    ])
    func `a description has one data channel and no candidates`(more: String, isSafe: Bool) {
        let text =
            "v=0\r\nm=application 9 UDP/DTLS/SCTP webrtc-datachannel\r\na=ice-options:trickle\r\n" + more
        #expect(PeerSignal.description(text).isSafe(from: PeerAddress(v4: 1, port: 1)) == isSafe)
    }
}
