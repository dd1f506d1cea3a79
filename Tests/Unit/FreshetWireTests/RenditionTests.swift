import Testing

@testable import FreshetWire

@Suite struct RenditionTests {
    @Test(arguments: ["360", "p", "361p", "0360p", "+360p", "14p", "4322p", "360P", "auto", ""])
    func `a name has one spelling`(name: String) { #expect(Rendition(name) == nil) }

    @Test func `a tree's name gives its stream and rendition`() throws {
        let low = try #require(Rendition("360p"))
        #expect(low.tree(of: "show") == "show/360p" && Rendition.source.tree(of: "show") == "show")
        #expect(Rendition.split(tree: "show/360p") == ("show", low))
        for name in ["show", "show/source", "show/x", "a/b/360p"] {
            #expect(Rendition.split(tree: name) == (name, .source))
        }
    }

    @Test func `offers are read best first, without those that are not understood`() throws {
        let text = """
            {"type":"stream-state","epoch":2,"renditions":[{"name":"360p","rate":600},{"name":"hdr"},{"name":"source"}]}
            """
        guard case .streamState(let state) = try ControlMessage(parsing: Array(text.utf8).span.bytes) else {
            throw JSONError("another type")
        }
        #expect(state.renditions.map { "\($0.rendition) \($0.kilobits)" } == ["source 0", "360p 600"])
        let written = ControlMessage.streamState(state).text
        #expect(try ControlMessage(parsing: written.span.bytes) == .streamState(state))
    }
}
