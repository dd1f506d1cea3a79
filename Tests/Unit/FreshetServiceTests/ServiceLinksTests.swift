import FreshetEngine
import Testing

@testable import FreshetService

@Suite struct ServiceLinksTests {
    @Test(arguments: [
        ("", "http://127.0.0.1:8080"), ("listen: 9000, tls: { key: 'k' }", "https://127.0.0.1:9000"),
        ("listen: '[::1]:81'", "http://[::1]:81"),
        ("'public-url': 'https://tv.test/live'", "https://tv.test/live"),
    ])
    func `a link starts at public-url, or else at the listen address`(members: String, base: String) throws {
        let links = try ServiceLinks("{ channels: { a: 'a.ts' }, \(members) }", path: "s.json5")
        #expect(links.link(to: links.stream("a"), token: "T") == base + "/a/?token=T")
    }

    @Test func `a closed channel's tree stands for the channel, and an open one's for itself`() throws {
        let text = "{ channels: { a: { tree: 'x', access: 'token' }, b: { tree: 'y' } } }"
        let links = try ServiceLinks(text, path: "s.json5")
        #expect(links.usesTokens && links.stream("x") == .init(name: "a", isClosed: true))
        #expect(links.stream("y") == .init(name: "y", isClosed: false, hasPage: false))
        #expect(links.stream("b") == .init(name: "b", isClosed: false) && !links.stream("c").isKnown)
    }
}
