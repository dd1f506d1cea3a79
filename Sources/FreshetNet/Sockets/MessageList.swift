import CLinux
import FreshetCore

/// The messages of one `sendmmsg` call.
struct MessageList: ~Copyable {
    /// One datagram, or several that the kernel cuts apart (UDP_SEGMENT).
    struct Message {
        var destination: Int
        var packetCount: Int
    }

    private static let capacity: Int32 = 256

    private let memory: UnsafeMutableRawPointer
    private let sender: OpaquePointer
    private var messages = FixedRing<Message>(capacity: Int(capacity))

    init() {
        memory = .allocate(byteCount: clinux_sender_byte_count(MessageList.capacity), alignment: 64)
        sender = clinux_sender_make(memory, MessageList.capacity)
    }

    deinit { memory.deallocate() }

    var count: Int { messages.count }
    var isFull: Bool { messages.isFull }
    subscript(index: Int) -> Message { messages[index] }

    mutating func removeAll() { messages.removeAll() }

    /// Adds a message of `packets`. They and `address` (`nil` on a connected socket) must stay valid until it is sent.
    mutating func append(
        _ packets: UnsafeBufferPointer<clinux_part>, to address: UnsafePointer<clinux_address>?,
        from local: UnsafePointer<clinux_address>?, destination: Int
    ) {
        let segment = packets.count > 1 ? UInt16(truncatingIfNeeded: packets[0].byte_count) : 0
        clinux_sender_set(
            sender, Int32(truncatingIfNeeded: count), address, local, packets.baseAddress,
            Int32(truncatingIfNeeded: packets.count), segment)
        messages.append(Message(destination: destination, packetCount: packets.count))
    }

    /// Sends the messages from `first` on. Returns how many went, or the negative errno of the first.
    func send(from first: Int, by socket: Int32) -> Int32 {
        let (start, rest) = (Int32(truncatingIfNeeded: first), Int32(truncatingIfNeeded: count &- first))
        return systemCall { clinux_send(sender, socket, start, rest) }
    }
}
