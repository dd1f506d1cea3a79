import FreshetCore

/// Detects from the media times of a stream's datagrams that a burst has begun: they run well ahead of the mean rate.
struct BurstDetector {
    /// A burst is so many bytes more than this multiple of the mean rate carries.
    private static let byteLimit = 24_000.0
    private static let rateFactor = 3.0

    /// True from the first burst on.
    private(set) var hasBurst = false
    private var rate = MeanRate()
    private var excess = 0.0
    private var last: (sequence: Int64, time: Int64)?

    /// Takes the first datagrams of the stream, each of which is judged by the rate of all.
    mutating func begin(with datagrams: borrowing PacketBatch) {
        for index in 0..<datagrams.count { measure(datagrams[index]) }
        for index in 0..<datagrams.count { check(datagrams[index]) }
    }

    /// Takes the next datagram, unless it was among the first.
    mutating func take(_ datagram: borrowing Packet) {
        guard datagram.info.extendedSequence > last?.sequence ?? .min else { return }
        measure(datagram)
        check(datagram)
    }

    private mutating func measure(_ datagram: borrowing Packet) {
        let time = datagram.info.mediaTime.ticks
        if datagram.info.flags.contains(.hasClockReference) { rate.beginFrame(at: time) }
        rate.add(datagram.byteCount, at: time)
    }

    private mutating func check(_ datagram: borrowing Packet) {
        let time = datagram.info.mediaTime.ticks
        let carried = Double(time - (last?.time ?? time)) * rate.perTick * BurstDetector.rateFactor
        excess = max(0, excess - carried) + Double(datagram.byteCount)
        last = (datagram.info.extendedSequence, time)
        if excess > BurstDetector.byteLimit { hasBurst = true }
    }
}
