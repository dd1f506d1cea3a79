import FreshetNet
import Testing

@Suite struct RequestTargetTests {
    @Test(
        arguments: [
            ("/", "/"), ("/a/", "/a/"), ("//a//b", "/a/b"), ("/a/./b/../c", "/a/c"), ("/../a/..", "/"),
            ("/a/%2e%2e/b", "/b"), ("/a%20b+c%", "/a b+c%"), ("/a%3Fb?c#d", "/a?b"), ("/a:b", "/a:b"),
            ("http://h:1/a?b", "/a"), ("http://h?a=/b", "/"), ("/a%00", nil),
        ] as [(String, String?)])
    func `a path is decoded and normalized`(text: String, path: String?) {
        #expect(RequestTarget(text)?.path == path)
    }

    @Test func `the first parameter of a name counts, and a plus stays`() {
        let query = RequestTarget("/?token=a+b%2B==&&flag&token=c&n%61me=%26#x=y")?.query
        #expect(query == ["token": "a+b+==", "flag": "", "name": "&"])
    }

    @Test func `an absolute URL names the host, and the raw path keeps its escapes`() throws {
        let target = try #require(RequestTarget("https://user@[::1]:8/udp/a%5004?b"))
        #expect(target.authority == "[::1]:8" && target.rawPath == "/udp/a%5004")
        #expect(RequestTarget("/a")?.authority == nil)
    }
}
