import FreshetCore
import FreshetOverlay
import FreshetWire
import Testing

struct SessionDirectoryTests {
    private var directory = SessionDirectory()

    private mutating func hear(
        _ title: String, port: UInt16 = 5004, hash: UInt16 = 1, host: UInt32 = 1, deletes: Bool = false,
        second: Int64 = 0
    ) {
        let text = SessionDescription(name: title, origin: "192.0.2.7", address: "239.1.1.1", port: port).text
        let bytes = SAPPacket(
            isDeletion: deletes, hash: hash, origin: [192, 0, 2, 7], payload: Array(text.utf8)
        ).bytes
        directory.receive(
            bytes.span.bytes, from: PeerAddress(v4: host, port: 1), interface: "lo",
            now: .zero + .seconds(second))
    }

    private func titles(second: Int64 = 0) -> [String] {
        directory.entries(at: .zero + .seconds(second)).map(\.description.name)
    }

    @Test("A restarted sender replaces its entry, and a silent one is forgotten after an hour")
    mutating func renewal() {
        hear("old")
        hear("other", port: 5006)
        hear("new", hash: 2, second: 30)
        #expect(titles(second: 3599) == ["new", "other"])
        #expect(titles(second: 3600) == ["new"])
    }

    @Test("A slow announcer is kept for ten of its periods, also when a copy of an announcement comes")
    mutating func slowAnnouncer() {
        for second: Int64 in [0, 900, 900] { hear("slow", second: second) }
        #expect(titles(second: 9899) == ["slow"])
        #expect(titles(second: 9900) == [])
    }

    @Test("A deletion needs the announcer's address, hash and stream")
    mutating func deletion() {
        hear("a")
        hear("b", port: 5006)
        hear("a", host: 2, deletes: true)
        hear("a", hash: 2, deletes: true)
        #expect(titles() == ["a", "b"])
        hear("a", deletes: true)
        #expect(titles() == ["b"])
    }

    @Test("A full directory keeps what it has, and counts what it leaves out")
    mutating func bounds() {
        for port in 0..<UInt16(SessionDirectory.entryLimit + 3) { hear("a", port: port) }
        #expect(titles().count == SessionDirectory.entryLimit && directory.overflowCount == 3)
        hear("late", port: 9999, second: 3601)
        #expect(titles(second: 3601) == ["late"])
        let noise: [UInt8] = [1, 2, 3]
        directory.receive(noise.span.bytes, from: PeerAddress(v4: 1, port: 1), interface: "lo", now: .zero)
        #expect(directory.unreadableCount == 1)
    }
}
