import FreshetStages
import Testing

@Suite struct ServiceNameTests {
    @Test(
        arguments: [("Lobby", "Lobby"), ("a\u{1B}[2Jb", "a[2Jb"), ("Service01", nil), ("", nil)]
            as [(String, String?)])
    func `the title follows the SDT`(name: String, title: String?) {
        var reader = ServiceName()
        for (written, expected) in [("Before", "Before"), (name, title)] {
            var stream = Multiplex()
            stream.data(0x100)
            stream.table(0x11, Multiplex.services([(1, Array(written.utf8)), (2, Array("Second".utf8))]))
            for packet in stream.packets { reader.take(packet.span.bytes) }
            #expect(reader.isKnown && reader.title == expected)
        }
    }
}
