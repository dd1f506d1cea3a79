/// How the arrival of a source's data relates to its timestamps.
@usableFromInline package enum Delivery: UInt16, Sendable {
    /// A file or an HLS playlist. Only the timestamps count.
    case stored
    /// A program that writes to a pipe. It may be live, or run ahead at any speed.
    case pipe
    /// A server's response without a length. It may be live with a burst at the start, or a file.
    case server
    /// A camera, an encoder or a device. It sends each frame when that is made.
    case realTime

    /// Other modules would otherwise call the generic operator of `RawRepresentable`, for each packet.
    @inlinable package static func == (first: Delivery, second: Delivery) -> Bool {
        switch (first, second) {
        case (.stored, .stored), (.pipe, .pipe), (.server, .server), (.realTime, .realTime): true
        default: false
        }
    }

    /// As for `==`.
    @inlinable package static func != (first: Delivery, second: Delivery) -> Bool { !(first == second) }

    /// Marks the packets of `batch` from `first` on, which a stage has made of such a source.
    package func mark(_ batch: borrowing PacketBatch, from first: Int) {
        guard self != .stored else { return }
        for index in first..<max(first, batch.count) { batch[index].info.flags.delivery = self }
    }
}
