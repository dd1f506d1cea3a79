import FreshetCore
import FreshetNet
import Testing

/// URLs as they are pasted from FFmpeg, VLC and librist.
@Suite struct StreamURLOptionsTests {
    @Test(arguments: [
        ("RTP://239.1.1.1:5004?TTL=4", "rtp://239.1.1.1:5004?ttl=4"),
        (" udp://239.1.1.1:5000\r\n", "udp://239.1.1.1:5000"),
        ("rtp://@239.1.1.1", "rtp://239.1.1.1:5004"), ("udp://@", "udp://0.0.0.0:1234"),
        ("rtp://192.0.2.7@232.1.1.1:5004", "rtp://232.1.1.1:5004?source=192.0.2.7"),
        ("udp://192.0.2.7:0@232.1.1.1:5004", "udp://232.1.1.1:5004?sources=192.0.2.7"),
        ("rtp://[2001:db8::7]@[ff3e::1]:5004", "rtp://[ff3e::1]:5004?source=2001:db8::7"),
        ("udp://239.1.1.1:5000?localaddr=127.0.0.1&amp;reuse=1", "udp://239.1.1.1:5000?interface=127.0.0.1"),
        ("udp://239.1.1.1:5000?localaddr=0.0.0.0?overrun_nonfatal=1", "udp://239.1.1.1:5000"),
        ("rtp://127.0.0.1:5004?pkt_size=1328&rtcpport=5005&connect=1", "rtp://127.0.0.1:5004"),
        ("rist://127.0.0.1:5004?buffer=700&profile=0", "rist://127.0.0.1:5004?latency=700"),
    ])
    func `a pasted URL means the same as Freshet's own`(pasted: String, own: String) throws {
        #expect(try StreamURL(pasted) == StreamURL(own))
    }

    @Test func `FFmpeg's sizes and times are read in its units`() throws {
        let url = try StreamURL("udp://239.1.1.1:5000?fifo_size=50000&buffer_size=65536&timeout=2500000")
        #expect(url.bufferByteCount == 9_400_000 && url.timeout == .milliseconds(2_500))
    }

    @Test(arguments: [
        ("udp://239.1.1.1:5000?bitrate=5000000", "--mux-rate"),
        ("udp://239.1.1.1:5000?block=192.0.2.7", "source="),
        ("udp://232.1.1.1:5000?sources=192.0.2.7,192.0.2.8", "one address"),
        ("udp://192.0.2.7@232.1.1.1:5000?source=192.0.2.8", "two different sources"),
        ("udp://192.0.2.7@127.0.0.1:5000", "only in a multicast group"),
        ("udp://239.1.1.1:5000?pkt_size=100", "from 188"), ("udp://239.1.1.1:5000?timeout=5", "timeout=5s"),
        ("udp://239.1.1.1:5000?ttl=1&ttl=2", "given twice"),
        ("rtp://127.0.0.1:5004?localport=7", "not supported"),
        ("rist://127.0.0.1:5004?secret=x", "without encryption"),
        ("rtp://127.0.0.1:5004/show", "follows the port"),
        ("udp://239.1.1.1:5000?pktsize=1316", "did you mean pkt_size?"),
    ])
    func `an option that cannot be honoured is refused`(text: String, words: String) {
        let error = #expect(throws: StageError.self) { try StreamURL(text) }
        #expect(error?.message.contains(words) == true, "\(error?.message ?? "")")
    }

    @Test func `a tree's URL is read in any letter case and with white space around it`() throws {
        #expect(
            try ControlURL(" FRESHET://h/Show/?Token=A\n") == ControlURL(host: "h", name: "Show", token: "A"))
    }

    @Test func `an address without a scheme is told from a file`() {
        for text in [
            ":8080", "127.0.0.1:80/", "@239.1.1.1:5004", "[::1]:80", "tv.example:8080", "rtp:/host:5004",
        ] {
            #expect(URLParts.isBareAddress(text), "\(text)")
        }
        for text in [
            "a.ts", "take-12:30", "./:8080", "12:30:00", "show 1:100", "%H:%M", "rtp://h:80", "10:100",
        ] {
            #expect(!URLParts.isBareAddress(text), "\(text)")
        }
    }
}
