import CFFmpeg

/// Confirms the timestamps of a live stream by its PCR, so that a picture after a pause need not wait for the next one.
struct LeadCheck {
    /// The parser gives a frame at most so many PES packets after the one with its timestamp.
    private static let memoryCount = 4

    /// By how much the last timestamp was ahead of the PCR.
    private var lastLead: Int64?
    /// The last timestamps that were about as far ahead as the one before.
    private var confirmed: [Int64] = []

    /// Notes a PES packet's decoding time, and the PCR at its arrival.
    mutating func note(decode: Int64, clock: Int64?) {
        let lead = clock.map { decode - $0 }
        defer { lastLead = lead }
        guard let lead, let lastLead, abs(lead - lastLead) < ProgramClock.second else { return }
        if confirmed.count == LeadCheck.memoryCount { confirmed.removeFirst() }
        confirmed.append(decode)
    }

    /// True when the decoding time of `sample` cannot be wrong by much.
    func confirms(_ sample: Sample) -> Bool { confirmed.contains(sample.packet.pointee.dts) }
}
