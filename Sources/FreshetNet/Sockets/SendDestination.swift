/// One address that a ``SendQueue`` sends to, and what became of its packets.
package struct SendDestination: Sendable {
    /// Where the packets go.
    package let address: SocketAddress
    /// True if packets go without their header.
    package let stripsHeader: Bool
    /// This host's address to send from; `nil` leaves it to the socket.
    package internal(set) var local: SocketAddress?
    /// Datagrams that the kernel accepted.
    package internal(set) var sentCount = 0
    /// Datagrams that the kernel refused.
    package internal(set) var refusedCount = 0
    /// Datagrams that were dropped because the kernel had no space for them in time.
    package internal(set) var droppedCount = 0
    /// Equal packets go as one message. Cleared for good if the kernel or the device refuses that.
    package internal(set) var isSegmenting = true

    /// The number of the next packet to send; see ``PacketWindow``.
    var next = 0
    /// Refused and dropped datagrams that were reported already.
    var reportedCount = 0
    /// Refused datagrams that were reported with their cause.
    var reportedRefusedCount = 0
    /// The first refusal by the current socket.
    var firstError: Errno?
    /// Refusals other than for a closed port, which only says that nobody listens now, and the last one's cause.
    package internal(set) var blocked: (count: Int, cause: Errno?) = (0, nil)
    var hasReportedError = false
    var hasReportedDrop = false

    /// A destination that was sent nothing yet.
    package init(_ address: SocketAddress, stripsHeader: Bool = false) {
        self.address = address
        self.stripsHeader = stripsHeader
    }

    /// Gives up the packets before `number`.
    mutating func drop(before number: Int) {
        droppedCount &+= max(0, number &- next)
        next = max(next, number)
    }
}
