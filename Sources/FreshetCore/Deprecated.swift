// Released declarations that Freshet itself no longer uses. They keep working.

/// The former name of ``StallTracker``.
@available(*, deprecated, renamed: "StallTracker")
public typealias Standstills = StallTracker

extension Packet {
    /// Copies `bytes` into an empty packet.
    @available(*, deprecated, message: "bytes are always copied; use append(_:)")
    public mutating func unsafeLend(_ bytes: UnsafeRawBufferPointer) {
        precondition(byteCount == 0, "bytes are lent to an empty packet")
        append(RawSpan(_unsafeBytes: bytes))
    }

    /// False: all bytes of a packet lie in its slot.
    @available(*, deprecated, message: "always false")
    public var hasLentBytes: Bool { false }

    /// All bytes as `own`, and none as `lent`. Valid while the packet lives.
    @available(*, deprecated, message: "use unsafeBytes")
    public var unsafePieces: (own: UnsafeRawBufferPointer, lent: UnsafeRawBufferPointer) {
        (unsafeBytes, UnsafeRawBufferPointer(start: nil, count: 0))
    }
}

extension PacketPool {
    /// Keeps `owner` for as long as any pool of the family lives.
    @available(*, deprecated, message: "packets never refer to bytes outside their pool")
    public func keep(_ owner: AnyObject) { family.keep(owner) }
}
