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

/// A loop as the deprecated ``StageContext/nap(until:isListening:)`` and ``StageContext/awaitMore(until:)`` see it.
open class Napper {
    /// For a loop to inherit.
    public init() {}

    /// Waits until `deadline` and gives the time then; `nil` when `isListening` and something else has come before.
    open func nap(until deadline: Instant, isListening: Bool) -> Instant? { nil }

    /// Waits until the line's source has something to read and gives the time then; `nil` at `deadline`, or when something
    /// else has come before.
    open func awaitSource(until deadline: Instant) -> Instant? { nil }
}

extension StageContext {
    /// Waits until `deadline` and sets `now`. False when other lines share the loop, or when `isListening` and something
    /// else came before: the stage must then return.
    @available(*, deprecated, message: "return from the stage, and give the time as its nextDeadline")
    public mutating func nap(until deadline: Instant, isListening: Bool = true) -> Bool {
        guard let time = napper?.takeUnretainedValue().nap(until: deadline, isListening: isListening) else {
            return false
        }
        now = time
        return true
    }

    /// Waits until this source's ``Stage/pollDescriptor`` has more to read, and sets `now`. False at `deadline`, and when
    /// anything else has come: the stage must then return.
    @available(*, deprecated, message: "return from the stage; it is called when there is more to read")
    public mutating func awaitMore(until deadline: Instant) -> Bool {
        guard let time = napper?.takeUnretainedValue().awaitSource(until: deadline) else { return false }
        now = time
        isReadable = true
        return true
    }
}
