import FreshetWire

/// Renumbers continuity counters where packets are added or cut again. A gap in the input stays a gap in the output.
struct ContinuitySteps {
    private static let unknown: UInt8 = 0xFF

    private var taken = [UInt8](repeating: ContinuitySteps.unknown, count: 8192)
    private var given = [UInt8](repeating: 0x0F, count: 8192)

    /// Takes the next packet of the input. Returns the step of its counter.
    mutating func step(to packet: TSPacket) -> UInt8 {
        let pid = Int(packet.pid)
        let usualStep: UInt8 = packet.flags.contains(.hasPayload) ? 1 : 0
        if taken[pid] == ContinuitySteps.unknown {
            taken[pid] = (packet.continuityCounter &- usualStep) & 0x0F
            given[pid] = taken[pid]
        }
        // A packet without payload may be removed, so its counter must not hide a gap.
        guard usualStep == 1 else { return 0 }
        let step = (packet.continuityCounter &- exchange(&taken[pid], with: packet.continuityCounter)) & 0x0F
        return packet.flags.contains(.isDiscontinuity) ? usualStep : step
    }

    /// The counter of the next packet of the output, which is `step` after the last one of `pid`.
    mutating func counter(of pid: UInt16, step: UInt8) -> UInt8 {
        given[Int(pid)] = (given[Int(pid)] &+ step) & 0x0F
        return given[Int(pid)]
    }
}
