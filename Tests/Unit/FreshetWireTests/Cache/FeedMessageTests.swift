import FreshetCore
import FreshetWire
import Testing

struct FeedMessageTests {
    private func request(_ text: String) throws -> FeedRequest {
        let bytes = Array(text.utf8)
        return try FeedRequest(parsing: bytes.span.bytes)
    }

    @Test("A request and its end are read as documented, and as they are written")
    func roundTrip() throws {
        var read = try request(#"{"type":"fetch","epoch":2,"wait":1000,"ranges":[5,9,70000,70000],"new":1}"#)
        #expect(read.ranges == RangeSet([5..<10, 70_000..<70_001]) && read.waitMilliseconds == 1000)
        read.backMilliseconds = 30_000
        read.admissionToken = AdmissionToken(
            epoch: 2, parent: MemberID(1), child: MemberID(3), stripes: [], backupStripes: [], keyPeriod: 4,
            serial: 0,
            key: SipKey(low: 1, high: 2))
        #expect(try request(String(decoding: read.text, as: UTF8.self)) == read)
        let done = FeedDone(last: 1 << 40, next: 0, isLive: true)
        let text = done.text
        #expect(try FeedDone(parsing: text.span.bytes) == done)
    }

    @Test(arguments: ["[1]", "[9,5]", "[-1,5]", "[0,9223372036854775807]"])
    func badRangesAreRefused(ranges: String) {
        #expect(throws: JSONError.self) { try request(#"{"type":"fetch","epoch":2,"ranges":\#(ranges)}"#) }
    }

    @Test("A record is its number, its length and its packet; one that is cut short is refused")
    func record() {
        var message: [UInt8] = []
        FeedRecord.appendHeader(number: 0x1_0002, byteCount: 3, to: &message)
        message += [7, 8, 9]
        #expect(message == [0, 0, 0, 0, 0, 1, 0, 2, 0, 3, 7, 8, 9])
        for count in 0...message.count {
            let part = Array(message.prefix(count))
            let record = FeedRecord(parsing: part.span.bytes, at: 0)
            #expect(record?.packet == (count == message.count ? 10..<13 : nil))
        }
    }

    @Test("The directory's messages are read as they are written")
    func directory() throws {
        var holding = Holding(epoch: 2, first: 5, last: 1 << 33)
        (holding.milliseconds, holding.began, holding.isLive) = (1800, 99, true)
        var holds = HoldsMessage()
        (holds.address, holds.pin, holds.keyPeriod) = (PeerAddress("[2001:db8::1]:7410"), "pin", 3)
        (holds.key, holds.holdings, holds.served) = (SipKey(low: .max, high: 1), [holding], 12)
        let admissionToken = AdmissionToken(
            epoch: 2, parent: MemberID(1), child: MemberID(3), stripes: [], backupStripes: [], keyPeriod: 3,
            serial: 0,
            key: holds.key)
        var holders = HoldersMessage()
        (holders.epoch, holders.first, holders.highest, holders.hasEnded) = (2, 0, 9, true)
        let state = holders
        holders.holders = [
            Holder(
                address: PeerAddress(v4: 1, port: 2), pin: "pin", admissionToken: admissionToken,
                holding: holding,
                isSource: true)
        ]
        for message in [
            DirectoryMessage.holds(holds), .locate(epoch: 2, from: 7), .holders(state), .holders(holders),
        ] {
            let text = message.text
            #expect(try DirectoryMessage.parse(text.span.bytes) == message)
        }
    }
}
