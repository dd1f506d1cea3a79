import FreshetNet
import FreshetWeb
import Testing

@testable import FreshetGateway

@Suite struct WebAnswerTests {
    private func get(_ path: String, encoding: String = "") throws -> (
        headers: [String: String], body: [UInt8]
    ) {
        var request = HTTPRequest(
            method: .get, path: path, client: try #require(SocketAddress("10.0.0.1", port: 1)))
        request.acceptEncoding = encoding
        let answer = try #require(HTTPAnswer.file(for: request, of: .watch))
        guard case .bytes(let body) = answer.body else { return (answer.headers, []) }
        return (answer.headers, body)
    }

    @Test func `only the files of this version may be cached, and never the page that names them`() throws {
        let page = try get("/")
        let names = String(decoding: page.body, as: UTF8.self).split(separator: "\"").filter {
            $0.hasPrefix("assets/")
        }
        #expect(names.count == 2 && page.headers["cache-control"] == "no-store")
        for name in names {
            #expect(try get("/\(name)").headers["cache-control"]?.hasSuffix("immutable") == true)
        }
        for path in ["/assets/viewer-0.js", "/assets/player.js"] {
            #expect(try get(path).headers["cache-control"] == "no-store")
        }
    }

    @Test(arguments: [("br, GZIP", true), ("gzip; q=0.5", true), ("gzip;q=0", false), ("", false)])
    func `the script is compressed for a client that accepts that`(encoding: String, isCompressed: Bool)
        throws
    {
        let (headers, body) = try get("/assets/viewer-0.js", encoding: encoding)
        #expect(body.starts(with: [0x1F, 0x8B]) == isCompressed && headers["vary"] == "accept-encoding")
        #expect(headers["content-encoding"] == (isCompressed ? "gzip" : nil))
    }
}
