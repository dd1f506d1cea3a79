import FreshetCore
import FreshetWire
import Testing

@testable import FreshetOverlay

@Suite struct FormatMismatchNoticeTests {
    private let pool = PacketPool(slotCount: 1)

    /// What is said of ten packets of `bytes`, and how often.
    private func said(of bytes: [UInt8], wantsRTP: Bool) throws -> [String] {
        var notice = FormatMismatchNotice()
        guard var packet = pool.allocate() else { throw NotInTime() }
        packet.append(bytes.span.bytes)
        return (0..<10).compactMap { _ in notice.explain(packet, wantsRTP: wantsRTP) }
    }

    @Test func `the right stream under the wrong scheme is reported once, with the right one`() throws {
        let bare = try said(of: transportPacket(1), wantsRTP: true)
        #expect(bare.count == 1 && bare[0].contains("udp:// instead of rtp://"))
        let wrapped = try said(of: rtp(1), wantsRTP: false)
        #expect(wrapped.count == 1 && wrapped[0].contains("rtp:// instead of udp://"))
    }

    @Test func `a raw stream is known too where its packets cross the borders of datagrams`() throws {
        let stream = (0..<9).flatMap { transportPacket($0) }
        let cut = try said(of: Array(stream[100..<1572]), wantsRTP: true)
        #expect(cut.count == 1 && cut[0].contains("udp:// instead of rtp://"))
    }

    /// What FFmpeg and ristsender send by default: GRE, two virtual ports, and RTCP or RTP; and the newer form.
    @Test(
        arguments: [
            [0, 0, 0x88, 0xB6, 0, 0, 0x07, 0xB1, 0x80, 200, 0, 6],
            [0, 0, 0x88, 0xB6, 0, 1, 0x07, 0xB0, 0x80, 33, 0, 0],
            [0x10, 0x10, 0xCC, 0xE0, 0, 0, 0, 1, 0, 0, 0, 0],
        ] as [[UInt8]])
    func `RIST's main profile is told, with how to choose the simple one`(start: [UInt8]) throws {
        let told = try said(of: start + [UInt8](repeating: 5, count: 40), wantsRTP: true)
        #expect(told.count == 1 && told[0].contains("main profile") && told[0].contains("-p 0"))
    }

    @Test func `another payload is named by its type, and control not at all`() throws {
        var video = rtp(1, payloadType: 96)
        video[12] = 0x65
        #expect(try said(of: video, wantsRTP: true).first?.contains("payload type 96") == true)
        #expect(try said(of: Array("GET / HTTP/1.1".utf8), wantsRTP: true).count == 1)
        let report = ControlDatagram(ssrc: 2, highest: 9, count: 10)
        #expect(try said(of: report.bytes, wantsRTP: true).isEmpty)
    }
}
