package import FreshetCore
import FreshetWire

/// Says which timestamp a screen must show at an instant: the PCR that the jitter buffer has released ``margin`` before.
///
/// A datagram is released at the time of its first byte, which lies between two PCRs. It can only be late, so the clock
/// is the lower envelope of the datagrams' delays over the last two seconds.
package struct ScreenClock: Sendable {
    /// PCRs that are further apart have a loss between them. A stream that is later by more has stopped the player.
    private static let gapLimit = Nanoseconds.milliseconds(300)
    private static let binInterval = Nanoseconds.milliseconds(250)
    /// A clock that gains or loses more than this between two PCRs has jumped.
    private static let jumpLimit = Nanoseconds.seconds(1)
    /// So has one that goes back by more than this. Less is an encoder's jitter.
    private static let backwardLimit = Nanoseconds.milliseconds(50)

    /// A PCR of the clock.
    private struct Reference {
        var pid: UInt16
        /// As it was written.
        var value: Int64
        /// Ticks since the first PCR.
        var ticks: Int64
        /// Where its TS packet begins in the stream.
        var position: Int64
        var arrival: Instant
        /// The first of its timeline, so the time of its datagram is not known exactly.
        var isFirst: Bool
    }

    /// See ``PlayerMargin``.
    package var margin = PlayerMargin.least
    private var finder = ClockFinder()
    private var byteCount: Int64 = 0
    private var last: Reference?
    /// For each bin, the earliest instant at which the first PCR would have come.
    private var origins = InlineArray<8, Instant>(repeating: .distantFuture)
    private var binIndex = 0
    private var binEnd = Instant.zero

    /// A clock that has seen no PCR.
    package init() {}

    /// The last PCR.
    var reference: Int64? { last?.value }

    /// True for a packet with a PCR of this clock.
    func isReference(_ packet: TSPacket) -> Bool {
        packet.pid == last?.pid && packet.flags.contains(.hasClockReference)
    }

    /// Takes whole TS packets that are released at `now`. Returns true if their timestamps begin anew.
    package mutating func take(_ bytes: RawSpan, at now: Instant) -> Bool {
        var hasJumped = false
        for offset in stride(from: 0, through: bytes.byteCount - TSPacket.byteCount, by: TSPacket.byteCount) {
            let packet = bytes.extracting(offset..<offset + TSPacket.byteCount)
            guard packet.uint8(at: 0) == TSPacket.syncByte else { continue }
            let value: Int64
            switch finder.examine(packet, at: byteCount + Int64(offset)) {
            case .none: continue
            case .reference(let found, _): value = found
            case .changed(let first, let last): value = (last ?? first).value
            }
            if note(value, of: packet.uint16(at: 1) & 0x1FFF, offset: Int64(offset), at: now) {
                hasJumped = true
            }
        }
        byteCount += Int64(bytes.byteCount)
        return hasJumped
    }

    /// When the PCR in the TS packet `bytes` is true; `nil` if that has none of this clock.
    package func instant(ofPacket bytes: RawSpan) -> Instant? {
        guard let last, let packet = TSPacket(parsing: bytes), isReference(packet) else { return nil }
        return instant(of: packet.clockReference, near: last)
    }

    /// By how much a player that shows the timestamp `seconds` at `now` is ahead; `nil` before the first PCR. Players
    /// unwrap timestamps in their own ways, so whole wraps do not count.
    package func lead(ofPlayerAt seconds: Double, now: Instant) -> Nanoseconds? {
        guard let last, abs(seconds) < 1e9 else { return nil }
        let shown = Int64(seconds * Double(MediaTime.ticksPerSecond))
        return instant(of: shown, near: last) + margin - now
    }

    /// True when a player may have shown all that has come.
    package func isStarved(at now: Instant) -> Bool {
        last.map { now - $0.arrival > margin } ?? true
    }

    private var origin: Instant {
        var earliest = Instant.distantFuture
        for index in origins.indices { earliest = min(earliest, origins[index]) }
        return earliest
    }

    private static func duration(_ ticks: Int64) -> Nanoseconds {
        Nanoseconds(ticks / 27 * 1000 + ticks % 27 * 1000 / 27)
    }

    private func instant(of value: Int64, near last: Reference) -> Instant {
        origin + ScreenClock.duration(last.ticks + ClockReference.step(from: last.value, to: value))
    }

    /// The PCR `value` stands at `offset` in a datagram that is released at `now`. Returns true if the clock has jumped.
    private mutating func note(_ value: Int64, of pid: UInt16, offset: Int64, at now: Instant) -> Bool {
        var next = Reference(
            pid: pid, value: value, ticks: 0, position: byteCount + offset, arrival: now, isFirst: true)
        defer { last = next }
        guard let former = last else {
            restart(origin: now)
            return false
        }
        let step = ClockReference.step(from: former.value, to: value)
        let duration = ScreenClock.duration(step)
        let leap = Nanoseconds(abs((now - instant(of: value, near: former)).count))
        if duration < .zero - ScreenClock.backwardLimit || min(duration, leap) > ScreenClock.jumpLimit {
            restart(origin: now)
            return true
        }
        next.ticks = former.ticks + step
        next.isFirst = former.isFirst && former.position >= byteCount
        guard former.position < byteCount else { return false }
        // After a loss, the bytes between two PCRs say nothing about the time.
        let isSteady = (.zero...ScreenClock.gapLimit).contains(duration)
        let before = isSteady ? step * offset / (next.position - former.position) : 0
        let sample = now - ScreenClock.duration(next.ticks - before)
        if former.isFirst || sample - origin > ScreenClock.gapLimit { restart(origin: sample) }
        add(sample, at: now)
        return false
    }

    private mutating func restart(origin: Instant) {
        origins = InlineArray(repeating: .distantFuture)
        origins[binIndex] = origin
    }

    private mutating func add(_ sample: Instant, at now: Instant) {
        if now >= binEnd {
            binEnd = now + ScreenClock.binInterval
            binIndex = (binIndex + 1) % origins.count
            origins[binIndex] = .distantFuture
        }
        origins[binIndex] = min(origins[binIndex], sample)
    }
}
