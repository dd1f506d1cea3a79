import FreshetCore
import FreshetNet
import Testing

@testable import FreshetEngine

@Suite struct SentRenditionTests {
    private func addresses(_ own: String, of all: String, group: String, island: String? = nil) throws
        -> [String]
    {
        let texts = [("to", group), ("rendition", own), ("renditions", all)]
        let rendition = try #require(
            try SentRendition(StageArguments(descriptor: RenditionSendVariant.descriptor, texts: texts)))
        let found = try rendition.addresses(group: StreamURL(group), island: island.map { try StreamURL($0) })
        return [found.group, found.island].compactMap { $0?.address.description }
    }

    @Test func `renditions have the following addresses, the best first, or the one that is named`() throws {
        let (all, island) = ("360p:1M,720p:2M", "rtp://239.255.0.1:6000")
        #expect(
            try addresses("360p:1M", of: all, group: "rtp://239.1.1.255:5004", island: island)
                == ["239.1.2.1:5004", "239.255.0.3:6000"])
        #expect(try addresses("720p:2M", of: all, group: "rtp://[ff15::1]:5004") == ["[ff15::2]:5004"])
        let named = "360p:1M@239.9.9.9"
        #expect(try addresses(named, of: named, group: "rtp://239.1.1.1:5004") == ["239.9.9.9:5004"])
    }

    @Test(arguments: [
        "360p:1M", "360p:1M@239.1.1.1", "360p:1M@10.0.0.1", "360p:1M@ff15::1", "360p:1M@239.9.9.9:1",
    ])
    func `an address that is taken, or no group like the source's, is refused`(entry: String) {
        #expect(throws: StageError.self) {
            try addresses(entry, of: entry, group: "rtp://239.1.1.1:5004", island: "rtp://239.1.1.2:5004")
        }
    }
}
