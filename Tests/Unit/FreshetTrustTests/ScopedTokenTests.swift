import FreshetTrust
import FreshetWire
import Testing

struct ScopedTokenTests {
    @Test("A token is authentic only with the stream, role, expiry and key that it was made with")
    func scope() throws {
        let (sodium, key) = (try Sodium(), Array<UInt8>(0..<16))
        let text = ScopedToken(stream: "a.show", role: .viewer, expiry: 1_800_000_000, key: key, sodium).text
        let token = try #require(ScopedToken(parsing: text))
        #expect(token.role == .viewer && token.expiry == 1_800_000_000)
        #expect(token.isAuthentic(stream: "a.show", key: key, sodium))
        #expect(!token.isAuthentic(stream: "show", key: key, sodium))
        #expect(!token.isAuthentic(stream: "a.show", key: Array(1...16), sodium))
        let mac = text.suffix(22)
        for claims in ["v1.source.1800000000.", "v1.viewer.1900000000.", "v1.viewer.+1800000000."] {
            #expect(
                ScopedToken(parsing: claims + mac)?.isAuthentic(stream: "a.show", key: key, sodium) == false)
        }
    }

    @Test("A token's earliest time can be neither changed, removed nor added")
    func earliestTime() throws {
        let (sodium, key) = (try Sodium(), Array<UInt8>(0..<16))
        let text = ScopedToken(stream: "show", role: .viewer, expiry: 900, since: 500, key: key, sodium).text
        let live = ScopedToken(stream: "0.show", role: .viewer, expiry: 900, key: key, sodium).text
        let token = try #require(ScopedToken(parsing: text))
        #expect(token.since == 500 && token.isAuthentic(stream: "show", key: key, sodium))
        let forgeries = [
            ("v2.viewer.900.0." + text.suffix(22), "show"), ("v1.viewer.900." + text.suffix(22), "500.show"),
            ("v2.viewer.900.0." + live.suffix(22), "show"),
        ]
        for (forgery, stream) in forgeries {
            #expect(ScopedToken(parsing: forgery)?.isAuthentic(stream: stream, key: key, sodium) == false)
        }
    }

    @Test(
        "Other text is no scoped token",
        arguments: [
            "", "open sesame", "v1.viewer.1", "v2.viewer.1.x", "v1.king.1.x",
            "v1.viewer.99999999999999999999.x",
        ])
    func other(text: String) { #expect(ScopedToken(parsing: text) == nil) }
}
