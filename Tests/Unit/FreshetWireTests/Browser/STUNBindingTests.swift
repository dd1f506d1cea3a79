import FreshetWire
import Testing

@Suite struct STUNBindingTests {
    /// The magic cookie, and the transaction ID of RFC 5769.
    private static let transaction = "2112a442 b7e7a701 bc34d686 fa87dfae"

    /// The attributes are those of RFC 5769 §2.2 and §2.3.
    @Test(arguments: [
        ("192.0.2.1:32853", "000c", "0020 0008 0001a147 e112a643"),
        (
            "[2001:db8:1234:5678:11:2233:4455:6677]:32853", "0018",
            "0020 0014 0002a147 0113a9fa a5d3f179 bc25f4b5 bed2b9d9"
        ),
    ])
    func `the response has the sender's address`(sender: String, length: String, attribute: String) throws {
        let request = Wire(hex: "0001 0008 \(STUNBindingTests.transaction) 8028 0004 e57a3bcf").bytes
        let response = STUNBinding(parsing: request.span.bytes)?.response(
            to: try #require(PeerAddress(sender)))
        #expect(response == Wire(hex: "0101 \(length) \(STUNBindingTests.transaction) \(attribute)").bytes)
    }

    @Test(arguments: [
        "", "0101 0000 \(transaction)", "0011 0000 \(transaction)", "0001 0004 \(transaction)",
        "0001 0001 \(transaction) 00", "0001 0000 00000000 b7e7a701 bc34d686 fa87dfae", "0001 0000 2112a442",
    ])
    func `anything but a Binding request gets no response`(hex: String) {
        let datagram = Wire(hex: hex).bytes
        let isRead = STUNBinding(parsing: datagram.span.bytes) != nil
        #expect(!isRead)
    }
}
