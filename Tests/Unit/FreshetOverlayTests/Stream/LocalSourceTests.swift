import FreshetWire
import Testing

@testable import FreshetOverlay

@Suite struct LocalSourceTests {
    private static let ssrc: UInt32 = 2

    @Test func `of those who speak on this host the source is who last reported what it has sent`() throws {
        let source = try #require(PeerAddress("192.0.2.1:40000"))
        var local = LocalSource(ownAddresses: [PeerAddress(high: source.high, low: source.low, port: 0)])
        // An empty receiver report, with which members begin whatever they say.
        let question: [UInt8] = [0x80, 201, 0, 1, 0, 0, 0, 9]
        let report = ControlDatagram(ssrc: Self.ssrc).bytes
        let other = ControlDatagram(ssrc: 4).bytes
        let neighbour = PeerAddress(high: source.high, low: source.low, port: 40_001)
        local.read(question.span.bytes, from: neighbour, ssrc: Self.ssrc)
        #expect(local.address == nil)
        local.read(report.span.bytes, from: source, ssrc: Self.ssrc)
        #expect(local.address == source)
        local.read(question.span.bytes, from: neighbour, ssrc: Self.ssrc)
        local.read(other.span.bytes, from: neighbour, ssrc: Self.ssrc)
        #expect(local.address == source)
        let later = PeerAddress(high: source.high, low: source.low, port: 40_002)
        local.read(report.span.bytes, from: later, ssrc: Self.ssrc)
        #expect(local.address == later)
    }

    @Test func `a source on another host is none here`() throws {
        let host = try #require(PeerAddress("192.0.2.1:0"))
        let source = try #require(PeerAddress("192.0.2.2:40000"))
        var local = LocalSource(ownAddresses: [host])
        let report = ControlDatagram(ssrc: Self.ssrc).bytes
        local.read(report.span.bytes, from: source, ssrc: Self.ssrc)
        #expect(local.address == nil)
        local.ownAddresses = [PeerAddress(high: source.high, low: source.low, port: 0)]
        local.read(report.span.bytes, from: source, ssrc: Self.ssrc)
        #expect(local.address == source)
    }
}
