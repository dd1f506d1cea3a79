internal import FreshetCore
internal import FreshetWire

extension EmulatedLinks {
    /// Writes the figures of link `number` as members of a JSON object.
    func writeFigures(of number: Int, into writer: inout JSONWriter) {
        let tally = tally(number)
        writer.member("in", tally.packetsIn)
        writer.member("bytesIn", tally.bytesIn)
        writer.member("out", tally.packetsOut)
        writer.member("bytesOut", tally.bytesOut)
        writer.object("lost") { writer in
            writer.member("random", tally.lostRandom)
            writer.member("queue", tally.lostQueue)
            writer.member("tooLong", tally.lostTooLong)
            writer.member("cut", tally.lostCut)
            writer.member("room", tally.lostToOverflow)
        }
        writer.member("lossRuns", tally.lossRuns)
        writer.member("copies", tally.copies)
        writer.member("corrupted", tally.corrupted)
        writer.member("cuts", cutCount(number))
        writer.member("spared", tally.spared)
        writer.member("errors", tally.errors)
        writer.object("lateMicroseconds") { writer in
            writer.member("p50", tally.lateness(50, of: 100))
            writer.member("p99", tally.lateness(99, of: 100))
            writer.member("p999", tally.lateness(999, of: 1000))
            writer.member("most", tally.mostLate.count / 1000)
        }
    }
}
