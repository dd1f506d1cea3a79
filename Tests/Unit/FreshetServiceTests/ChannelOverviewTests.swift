import Foundation
import FreshetEngine
import FreshetGateway
import FreshetMedia
import FreshetNet
import Synchronization
import TestSupport
import Testing

@testable import FreshetService

@Suite struct ChannelOverviewTests {
    private let directory: ChannelDirectory

    init() throws {
        let changes: KeyValuePairs<String, (inout ChannelStatus) -> Void> = [
            "well": { $0.bitRate = 7 },
            "stray": { $0.recent = .init(arrived: 999, lost: 1) },
            "new": { $0.state = .waiting },
            "lossy": { $0.recent = .init(arrived: 96, lost: 4) },
            "worse": { $0.recent = .init(arrived: 80, lost: 20) },
            "backup": { $0.state = .degraded },
            "lost": { ($0.state, $0.hasLostSource) = (.waiting, true) },
            "retries": { ($0.state, $0.error) = (.starting, "cannot open http://h/private") },
            "closed": { $0.state = .failed },
        ]
        let channels = changes.map { name, _ in
            let own = ["closed": "access: 'token'", "well": "title: 'Télé 5', group: 'News', number: 42"][
                name]
            return "\(name): { source: 'udp://127.0.0.1:5004', \(own ?? "") },"
        }
        let read = try configuration("{ api: { token: 'sesame' }, channels: { \(channels.joined()) } }")
        let handles = zip(read.channels, changes).map { definition, change in
            let routes = StreamRoutes(StreamBoard(ringByteCount: 1 << 18), limits: [])
            var status = ChannelStatus(
                definition: definition, routes: routes, rewindIndex: RewindIndex(channel: "a") { _ in },
                state: .running)
            change.value(&status)
            return ChannelHandle(status)
        }
        directory = ChannelDirectory(read, wakeup: try Wakeup())
        directory.publish(read, channels: handles, named: [:], access: directory.access)
    }

    private func get(_ query: String) throws -> [String: Any] {
        var request = HTTPRequest(method: .get, path: "/api/overview", client: .loopback(.ipv4, port: 1))
        request.query = RequestTarget("/?" + query)?.query ?? [:]
        guard let answer = ChannelAPI(directory: directory).answer(request),
            case .bytes(let bytes) = answer.body
        else { return [:] }
        let body = String(decoding: bytes, as: UTF8.self)
        #expect(APIDescription.problems("GET", request.path, status: answer.status, body: body) == [])
        return try #require(JSONSerialization.jsonObject(with: Data(bytes)) as? [String: Any])
    }

    private func column(_ name: String, _ query: String) throws -> [String] {
        (try get(query)["channels"] as? [[String: Any]] ?? []).compactMap { $0[name] as? String }
    }

    @Test(arguments: [ChannelStatus.State.waiting, .degraded])
    func `a publisher's orderly end is no trouble, with a backup or without`(state: ChannelStatus.State)
        throws
    {
        var status = try #require(directory.contents.withLock { $0.channels.first }).status
        status.state = state
        status.hasLostSource = true
        #expect(ChannelTrouble(status) != nil)
        status.hasPublisherLeft = true
        #expect(ChannelTrouble(status) == nil)
    }

    @Test func `the worst trouble is first, and the rest keep their order`() throws {
        #expect(
            try column("name", "") == ["retries", "lost", "backup", "worse", "lossy", "well", "stray", "new"])
        #expect(
            try column("trouble", "state=trouble") == [
                "cannot open http://h", "the source is lost", "the source is away; the backup plays",
                "20.0 % of the packets were lost in the last 10 s",
                "4.0 % of the packets were lost in the last 10 s",
            ])
    }

    @Test func `closed channels and whole URLs need the token`() throws {
        for (query, total, trouble) in [("limit=0", 8, 5), ("token=sesame&search=zz", 9, 6)] {
            let overview = try get(query)
            #expect(overview["total"] as? Int == total && overview["authorized"] as? Bool == (total == 9))
            #expect(
                (overview["counts"] as? [String: Int])?["trouble"] == trouble
                    && overview["bitRate"] as? Int == 7)
        }
        #expect(try column("trouble", "token=sesame&limit=1") == ["cannot open http://h/private"])
    }

    @Test(arguments: [
        ("search=T%C3%89L%C3%89+5", ["well"]), ("search=news", ["well"]), ("search=42", ["well"]),
        ("search=LOS&sort=name", ["lossy", "lost"]), ("state=waiting&sort=name&order=desc", ["new", "lost"]),
        ("sort=loss&order=desc&offset=1&limit=2", ["lossy", "stray"]), ("offset=8", []),
    ])
    func `it finds, sorts and pages`(query: String, expected: [String]) throws {
        #expect(try column("name", query) == expected)
    }

    @Test(arguments: ["limit=501", "offset=-1", "sort=size", "state=well", "order=up"])
    func `a wrong parameter is named`(query: String) throws {
        #expect((try get(query)["error"] as? String)?.hasPrefix(query.prefix { $0 != "=" }) == true)
    }

    @Test(arguments: [
        (200, #"{"total":"1","viewers":[]}"#), (200, #"{"total":1}"#),
        (200, #"{"total":1,"viewers":[],"a":1}"#),
        (200, #"{"total":1,"viewers":[{}]}"#), (404, "not found"), (418, #"{"error":"a"}"#),
    ])
    func `the tests notice an answer that is not as described`(status: Int, body: String) {
        #expect(APIDescription.problems("GET", "/api/channels/a/viewers", status: status, body: body) != [])
    }
}
