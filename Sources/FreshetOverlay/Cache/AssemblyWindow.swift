internal import FreshetCore

/// The next packets of one epoch, by sequence number, whichever path brought them. Its slots keep their storage.
struct AssemblyWindow {
    /// How many packets it spans.
    static let capacity: Int64 = 4096

    /// The packet that is due next.
    private(set) var next: Int64
    /// The packets that are in it.
    private(set) var held = RangeSet<Int64>()
    private var bytes = [[UInt8]](repeating: [], count: Int(AssemblyWindow.capacity))
    private var infos = [PacketInfo](repeating: PacketInfo(), count: Int(AssemblyWindow.capacity))

    /// An empty window that starts at packet `next`.
    init(next: Int64) { self.next = next }

    /// The first packet that does not fit.
    var end: Int64 { next + AssemblyWindow.capacity }
    /// The first packet that is in it.
    var firstHeld: Int64? { held.ranges.first?.lowerBound }
    /// Packet ``next`` is in it.
    var isReady: Bool { firstHeld == next }
    /// The info of packet ``next``.
    var nextInfo: PacketInfo { infos[slot(next)] }

    private func slot(_ number: Int64) -> Int { Int(number & (AssemblyWindow.capacity - 1)) }

    /// Copies a packet in; false when it does not fit or is there already.
    mutating func insert(_ packet: RawSpan, _ info: PacketInfo) -> Bool {
        let number = info.extendedSequence
        guard number >= next, number < end, !held.contains(number) else { return false }
        held.insert(contentsOf: number..<number + 1)
        let index = slot(number)
        infos[index] = info
        bytes[index].removeAll(keepingCapacity: true)
        // The buffer is only read, and only within the call.
        unsafe packet.withUnsafeBytes { unsafe bytes[index].append(contentsOf: $0) }
        return true
    }

    /// Copies packet ``next`` into `packet`, and moves on.
    mutating func pop(into packet: inout Packet) {
        let stored = bytes[slot(next)]
        let span = stored.span
        packet.append(unsafe span.bytes)
        packet.info = nextInfo
        skip(to: next + 1)
    }

    /// Moves on to packet `number`, and forgets those before.
    mutating func skip(to number: Int64) {
        guard number > next else { return }
        held.remove(contentsOf: next..<number)
        next = number
    }
}
