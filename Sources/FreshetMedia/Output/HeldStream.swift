import FreshetCore
import FreshetWire

/// TS packets in their order.
struct TSPacketQueue {
    private var bytes: [UInt8] = []
    private var start = 0

    var count: Int { (bytes.count - start) / TSPacket.byteCount }
    var first: TSPacket? { count > 0 ? TSPacket(parsing: bytes.span.bytes, at: start) : nil }

    mutating func append(_ packets: some Sequence<UInt8>) { bytes.append(contentsOf: packets) }

    /// Moves the first packet to the end of `output`.
    mutating func moveFirst(to output: inout [UInt8]) {
        output.append(contentsOf: bytes[start..<start + TSPacket.byteCount])
        start += TSPacket.byteCount
        guard start >= bytes.count / 2 else { return }
        bytes.removeFirst(start)
        start = 0
    }
}

/// The packets of one PID that wait for space in a decoder's buffer. Times are ticks of 27 MHz.
final class HeldStream {
    /// A decoder takes audio from its transport buffer at 2 Mbit/s (ISO/IEC 13818-1 §2.4.2.3).
    private static let audioSpacing = Int64(TSPacket.byteCount * 8) * MediaTime.ticksPerSecond / 2_000_000
    /// A frame is whole so long before it is decoded, whatever the buffer holds.
    private static let margin = MediaTime.ticksPerSecond / 200

    let pid: UInt16
    let isVideo: Bool
    private(set) var packets = TSPacketQueue()
    private var decoder = DecoderBuffer()
    private var lastSent = Int64.min / 2

    init(pid: UInt16, isVideo: Bool) {
        self.pid = pid
        self.isVideo = isVideo
    }

    /// The packets from here on are of a frame that is decoded at `time`, and may state the size of its buffer.
    func beginFrame(at time: Int64, bufferSize: Int?) {
        if let bufferSize { decoder.resize(to: bufferSize) }
        decoder.beginFrame(at: time)
    }

    func append(_ packet: TSPacket, bytes: UnsafeRawBufferPointer) {
        packets.append(bytes)
        decoder.extendFrame(by: packet.payloadByteCount)
    }

    /// True when its next packet is to be sent at `time`: it fits, or a frame would else be late at one packet in each
    /// `period`.
    func isReady(at time: Int64, period: Int64) -> Bool {
        decoder.advance(to: time)
        guard let next = packets.first else { return false }
        let fits = decoder.freeByteCount ?? .max >= next.payloadByteCount
        if fits, isVideo || time - lastSent >= HeldStream.audioSpacing { return true }
        var unsent = -decoder.level
        for index in 0..<decoder.frames.count {
            unsent += decoder.frames[index].byteCount
            let needed = Int64(unsent / (TSPacket.byteCount - 4) + 2) * period + HeldStream.margin
            if unsent > 0, time + needed >= decoder.frames[index].time { return true }
        }
        return decoder.frames.isEmpty
    }

    /// Moves the next packet to the end of `output`, at `time`.
    func send(at time: Int64, to output: inout [UInt8]) {
        decoder.noteSent(packets.first?.payloadByteCount ?? 0)
        packets.moveFirst(to: &output)
        lastSent = time
    }
}
