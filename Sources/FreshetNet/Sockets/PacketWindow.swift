import CLinux
import FreshetCore

/// The packets that some destination of a ``SendQueue`` still waits for, numbered as they came, each with its bytes
/// described for the kernel.
struct PacketWindow: ~Copyable {
    /// The most packets.
    static let capacity = 1024

    /// The most bytes of one segmented message, below the 65 507 of UDP over IPv4.
    private static let segmentedByteLimit = 65_000

    private var packets = PacketBatch(capacity: capacity)
    /// The packets with their headers, then the same without.
    private let parts = UnsafeMutablePointer<clinux_part>.allocate(capacity: capacity * 2)
    private let times = UnsafeMutablePointer<Instant>.allocate(capacity: capacity)
    /// The number of the packet that was put at index 0 when the window was last empty.
    private var origin = 0
    /// The number of the oldest packet.
    private(set) var start = 0

    deinit {
        parts.deallocate()
        times.deallocate()
    }

    /// The number that the next packet gets.
    var end: Int { start &+ packets.count }
    var isEmpty: Bool { packets.isEmpty }
    var freeCount: Int { packets.freeCount }

    private func index(of number: Int) -> Int { (number &- origin) & (PacketWindow.capacity - 1) }

    /// Keeps a share of `packet`. There must be space.
    mutating func append(_ packet: borrowing Packet, now: Instant) {
        if isEmpty { origin = start }
        let index = index(of: end)
        let bytes = packet.unsafeBytes
        let header = min(Int(packet.info.headerByteCount), bytes.count)
        parts[index] = clinux_part(base: bytes.baseAddress, byte_count: bytes.count)
        parts[PacketWindow.capacity &+ index] = clinux_part(
            base: bytes.baseAddress.map { $0 + header }, byte_count: bytes.count &- header)
        times[index] = now
        packets.append(packet.share())
    }

    /// Releases the packets before `number`.
    mutating func release(before number: Int) {
        while start < number, packets.popFirst() != nil { start &+= 1 }
    }

    /// When packet `number` was appended.
    func time(of number: Int) -> Instant { times[index(of: number)] }

    /// The packets from `number` on that make one segmented message: at most `limit`, all of one size, the last perhaps
    /// shorter.
    func run(from number: Int, limit: Int, stripsHeader: Bool) -> UnsafeBufferPointer<clinux_part> {
        let index = index(of: number)
        let first = parts + (stripsHeader ? PacketWindow.capacity : 0) + index
        let size = first[0].byte_count
        let limit = min(limit, end &- number, PacketWindow.capacity &- index)
        var count = 1
        while count < limit, (count &+ 1) &* size <= PacketWindow.segmentedByteLimit {
            let next = first[count].byte_count
            if next == 0 || next > size { break }
            count &+= 1
            if next < size { break }
        }
        return UnsafeBufferPointer(start: first, count: count)
    }
}
