import FreshetCore

extension SimulationResult {
    /// Each figure with its name in the JSON, its words in the table and its text. Shares are decimal numbers
    /// of all, times are milliseconds.
    private var figures: [RunReport.Figure] {
        let expected = totals.deliveredCount + totals.residualCount
        return [
            ("receivers", "receivers", "\(receiverCount)"),
            ("simulatedSeconds", "simulated time, s", Self.decimal(duration.count, 1_000_000_000, 3)),
            ("packets", "packets sent", "\(totals.packetCount)"),
            ("delivered", "packets delivered", "\(totals.deliveredCount)"),
            ("deliveredByTree", "  that came by the tree first", "\(totals.treeCount)"),
            ("losses", "copies lost on the way", "\(totals.lossCount)"),
            ("lostPackets", "packets that somebody lost", "\(totals.lostPacketCount)"),
            ("residual", "packets given up", "\(totals.residualCount)"),
            ("residualShare", "  of all", Self.decimal(totals.residualCount, expected, 9)),
            (
                "lastResidual", "  the last one at, s",
                Self.decimal(totals.lastResidual.count, 1_000_000_000, 3)
            ),
            ("recovered", "packets repaired", "\(totals.recoveredCount)"),
            ("recoveredLocally", "  from the own segment", "\(totals.recoveredLocallyCount)"),
            ("repairs", "repairs sent", "\(totals.repairCount)"),
            (
                "repairShare", "  bytes for each byte of media",
                Self.decimal(totals.repairByteCount, totals.mediaByteCount, 6)
            ),
            ("repairsPerLoss", "  for each packet lost", Self.decimal(Int(repairs.meanThousandths), 1000, 3)),
            (
                "controlShare", "control bytes for each of media",
                Self.decimal(totals.controlByteCount, totals.mediaByteCount, 6)
            ),
            ("asks", "packets asked for", "\(totals.nackCount)"),
            (
                "asksPerLoss", "  for each packet lost, mean",
                Self.decimal(Int(nacks.meanThousandths), 1000, 3)
            ),
            ("asksPerLossP99", "    p99", "\(nacks.quantile(99, of: 100))"),
            ("asksPerLossMax", "    max", "\(nacks.maximum)"),
            (
                "asksAtSource", "  of these at the source, mean",
                Self.decimal(Int(farNacks.meanThousandths), 1000, 3)
            ),
            ("asksAtSourceP99", "    p99", "\(farNacks.quantile(99, of: 100))"),
            ("asksAtSourceMax", "    max", "\(farNacks.maximum)"),
            ("commonLosses", "  packets that more than half lost", "\(commonNacks.count)"),
            (
                "asksPerCommonLoss", "    asked for, mean",
                Self.decimal(Int(commonNacks.meanThousandths), 1000, 3)
            ),
            ("asksPerCommonLossMax", "    max", "\(commonNacks.maximum)"),
            ("needlessAsks", "  that nobody had lost", "\(needlessNackCount)"),
            ("hopelessAsks", "  too late to help", "\(totals.hopelessNackCount)"),
            (
                "repairDelayP50", "repair delay, ms, p50",
                Self.milliseconds(totals.repairDelay.quantile(50, of: 100))
            ),
            ("repairDelayP99", "    p99", Self.milliseconds(totals.repairDelay.quantile(99, of: 100))),
            ("repairDelayMax", "    max", Self.milliseconds(totals.repairDelay.maximum)),
            (
                "repairDepartureP50", "first repair leaves after, ms, p50",
                Self.milliseconds(repairDeparture.quantile(50, of: 100))
            ),
            ("repairDepartureP99", "    p99", Self.milliseconds(repairDeparture.quantile(99, of: 100))),
            ("surplus", "packets that came again", "\(totals.surplusCount)"),
            ("peakHeld", "most packets held by one", "\(totals.peakHeldCount)"),
            ("longestWait", "longest wait for order, ms", Self.milliseconds(totals.longestWait.count)),
            ("events", "events", "\(eventCount)"),
        ]
    }

    /// The figures of a run with a tree. Streams are multiples of the media's bytes.
    private var pathFigures: [RunReport.Figure] {
        if totals.treeCount == 0 { return [] }
        return [
            ("deliveredByGroup", "tree members' packets by the group", "\(paths.groupCount)"),
            ("deliveredByIsland", "  by an island", "\(paths.islandCount)"),
            ("fallbacks", "fallbacks to the tree", "\(paths.fallbackCount)"),
            ("longestParking", "longest time to park, ms", Self.milliseconds(paths.longestParking.count)),
            ("longestStall", "longest stall of a member, ms", Self.milliseconds(paths.longestStall.count)),
            ("sourceUnicast", "the source's unicast, streams", Self.decimal(paths.sourcePercent, 100, 2)),
            (
                "islandInflow", "most unicast into an island, streams",
                Self.decimal(paths.inflowPercent, 100, 2)
            ),
            (
                "longestTakeover", "longest bridge takeover, ms",
                Self.milliseconds(paths.longestTakeover.count)
            ),
            ("islandMissing", "packets that an island missed", "\(paths.islandMissingCount)"),
            ("islandDuplicates", "packets that it carried twice", "\(paths.islandDuplicateCount)"),
        ]
    }

    /// The figures of a run with shared links that have a rate.
    private var siteFigures: [RunReport.Figure] {
        guard let most = paths.sitePercents.max() else { return [] }
        let mean = Self.decimal(paths.sitePercents.reduce(0, +), 100 * paths.sitePercents.count, 2)
        return [
            ("siteCopies", "copies into a site, mean", mean),
            ("siteCopiesMax", "    max", Self.decimal(most, 100, 2)),
        ]
    }

    /// What is told of the run.
    public var report: RunReport {
        RunReport(
            scenario: scenario, seed: seed, figures: figures + pathFigures + siteFigures, wordWidth: 38,
            duration: duration,
            digest: digest,
            violation: violation)
    }

    private static func milliseconds(_ nanoseconds: Int64) -> String { decimal(nanoseconds, 1_000_000, 3) }

    private static func decimal<Number: BinaryInteger>(
        _ part: Number, _ whole: Number, _ digits: Int
    ) -> String {
        RunReport.decimal(part, whole, digits)
    }
}
