import CFFmpeg
package import FreshetCore

/// A connection of an ``SRTListener``. No call waits. Its owner must ``close()`` it.
package struct SRTSocket: Hashable, Sendable {
    /// What a read gave.
    package enum Reception: Equatable {
        /// A message of `byteCount` bytes, with its packet's 31-bit sequence number.
        case message(byteCount: Int, sequence: Int32)
        /// No message is due.
        case nothing
        /// No message is due, and the connection has ended. Messages that had arrived still become due.
        case broken
    }

    /// The size of a message in live mode: seven MPEG-TS packets.
    package static let messageByteCount = 1316

    let number: Int32

    /// Sets the options that the handshake uses; only in the listen callback. False when libsrt refuses one.
    package func configure(passphrase: String?, latency: Nanoseconds, receivePacketCount: Int) -> Bool {
        csrt_configure(number, passphrase ?? "", Int32(latency.count / 1_000_000), Int32(receivePacketCount))
    }

    /// Reads the next message that is due.
    package func receive(into buffer: UnsafeMutableRawBufferPointer) -> Reception {
        var sequence: Int32 = 0
        let count = csrt_receive(number, buffer.baseAddress, Int32(buffer.count), &sequence)
        return count > 0
            ? .message(byteCount: Int(count), sequence: sequence) : count == 0 ? .nothing : .broken
    }

    /// Queues one message; false when the connection has ended or its buffer is full.
    package func send(_ bytes: UnsafeRawBufferPointer) -> Bool {
        csrt_send(number, bytes.baseAddress, Int32(bytes.count))
    }

    /// The packets that the peer has not acknowledged, and the time between the first and the last of them.
    package var unacknowledged: (packetCount: Int, duration: Nanoseconds) {
        var milliseconds: Int32 = 0
        let count = csrt_unacknowledged(number, &milliseconds)
        return (Int(count), .milliseconds(Int64(milliseconds)))
    }

    /// The packets that have arrived in order and are not read yet.
    package var unreadCount: Int { Int(csrt_unread(number)) }

    /// The sequence number of the first packet.
    package var firstSequence: Int32 { csrt_first_sequence(number) }

    /// How long libsrt holds what it receives, as both sides agreed.
    package var receiveLatency: Nanoseconds { .milliseconds(Int64(csrt_latency(number, false))) }

    /// How long the peer holds what it receives.
    package var sendLatency: Nanoseconds { .milliseconds(Int64(csrt_latency(number, true))) }

    /// The size of the largest IP packet, as both sides agreed.
    package var mss: Int { Int(csrt_mss(number)) }

    /// False once the peer has closed the connection or is silent.
    package var isConnected: Bool { csrt_is_connected(number) }

    /// Ends the connection. What is not sent or read is lost.
    package func close() { csrt_close(number) }
}
