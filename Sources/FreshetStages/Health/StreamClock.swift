import FreshetCore
import FreshetWire

/// The time of a transport stream, by which its tables and frames must recur.
///
/// It follows the PCR, so the network's jitter and a changing bit rate do not move it. Without a PCR it follows arrivals.
struct StreamClock {
    /// A longer step is a jump. After so long without a PCR, arrivals take over.
    private static let stepLimit = Nanoseconds.seconds(1)
    /// A longer gap between arrivals is an outage, which is no fault of the stream.
    private static let gapLimit = Nanoseconds.milliseconds(200)

    private var reference: (pid: UInt16, value: Int64)?
    private var lastArrival: Instant?
    private var sinceReference = Nanoseconds.zero

    /// Takes a datagram's arrival. Returns a step if the clock moves.
    mutating func note(arrival: Instant) -> Nanoseconds? {
        let previous = lastArrival ?? arrival
        lastArrival = max(previous, arrival)
        sinceReference = sinceReference + min(max(.zero, arrival - previous), StreamClock.gapLimit)
        guard sinceReference >= StreamClock.stepLimit else { return nil }
        defer { (reference, sinceReference) = (nil, .zero) }
        return sinceReference
    }

    /// Takes a packet with a PCR. Returns a step if the clock moves.
    mutating func note(_ packet: TSPacket) -> Nanoseconds? {
        guard packet.pid == reference?.pid ?? packet.pid else { return nil }
        defer { reference = (packet.pid, packet.clockReference) }
        guard let reference, !packet.flags.contains(.isDiscontinuity) else { return nil }
        let step = Nanoseconds(
            ClockReference.step(from: reference.value, to: packet.clockReference) * 1000 / 27)
        // A PCR that stands still or only jumps is no clock, so arrivals take over.
        guard step > .zero, step <= StreamClock.stepLimit else { return nil }
        sinceReference = .zero
        return step
    }
}
