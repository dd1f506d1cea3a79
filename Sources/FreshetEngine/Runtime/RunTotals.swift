package import FreshetCore
package import FreshetWire

/// The counters of all stages of a pipeline together, as the statistics name them.
package struct RunTotals: Sendable {
    /// The sums, and each gauge's last value that is not zero.
    package private(set) var counters: Counters
    /// Bytes of media that went through: out of the network where it is received, into it where it is only sent (a
    /// file is read ahead of what is sent), into the outputs behind a pacer, else what the busiest stage had.
    package private(set) var byteCount = 0
    /// Bytes that `demux` has read; 0 with another source.
    package private(set) var inputByteCount: Int
    /// Bytes that `failover` has played, of the source and of its backup.
    package private(set) var failoverByteCount: Int
    /// What the first `health` stage has found; `nil` without one.
    package private(set) var health: StreamHealth?
    /// The file that is being sent; `nil` for a live source, and while nothing or the backup plays.
    package private(set) var playing: PlayingEntry?
    /// Where the source notes what it plays.
    package let position: PlayoutPosition?
    /// Nothing is received here, and something sent.
    package let isSender: Bool

    /// The counters that the statistics always list.
    package static let listed: [Counter] = [
        .received, .lost, .recovered, .recoveredByFEC, .recoveredByNeighbour, .recoveredByPath, .duplicates,
        .reordered, .late, .malformed, .foreign, .oversized, .kernelDrops, .queueDrops, .sendErrors,
        .impaired, .discontinuities, .continuityErrors, .sourceChanges, .poolExhausted, .requestsOut,
        .requestsIn, .requestsRefused, .repairsOut, .repairBytesOut, .parityOut, .parityIn,
    ]

    /// The totals of `stages`.
    package init(_ stages: [StageReport]) {
        let isHandedOver = stages.contains {
            $0.traits.contains(.takesOverInput) && $0.counters[.bytesOut] > 0
        }
        let receivers = stages.filter { !isHandedOver && $0.traits.contains(.receivesDatagrams) }
        let senders = stages.filter { $0.traits.contains(.sendsDatagrams) }
        isSender = receivers.isEmpty && !senders.isEmpty
        inputByteCount = stages.first { $0.traits.contains(.readsAhead) }?.counters[.bytesOut] ?? 0
        failoverByteCount = stages.first { $0.traits.contains(.playsBackup) }?.counters[.bytesOut] ?? 0
        position = stages.first?.position
        health = stages.lazy.compactMap(\.health).first
        counters = Counters(totalOf: stages)
        let isPaced = stages.contains { $0.traits.contains(.paces) }
        let sinks = stages.filter {
            isPaced && !$0.traits.isDisjoint(with: [.servesChannel, .queuesBytes, .records])
        }
        for stage in [receivers, senders, sinks].first(where: { !$0.isEmpty }) ?? stages {
            byteCount = max(byteCount, stage.counters[.bytesIn], stage.counters[.bytesOut])
        }
        for stage in stages {
            for counter in Counter.allCases where counter.isGauge && stage.counters[counter] != 0 {
                counters[counter] = stage.counters[counter]
            }
            for counter in DetailCounter.allCases where stage.counters[counter] != 0 {
                counters[counter] = stage.counters[counter] + (counter.isGauge ? 0 : counters[counter])
            }
        }
        // The peak belongs to the stream whose bytes are counted, not to one of its renditions.
        for counter in [DetailCounter.peakBitRate, .highestBitRate] {
            counters[counter] =
                (receivers.isEmpty ? senders : receivers).map { $0.counters[counter] }.max() ?? 0
        }
        if counters[.onBackup] == 0 { playing = stages.first?.position?.current }
    }

    /// The rendition that is received; `nil` for a stream without renditions.
    package var rendition: Rendition? {
        counters[.rendition] == 0 ? nil : Rendition(height: counters[.rendition]) ?? .source
    }

    /// These totals with the counts of `earlier` runs added; gauges stay.
    package func adding(_ earlier: RunTotals) -> RunTotals {
        var sum = self
        sum.byteCount += earlier.byteCount
        sum.inputByteCount += earlier.inputByteCount
        sum.failoverByteCount += earlier.failoverByteCount
        sum.counters.addCounts(of: earlier.counters)
        if let former = earlier.health {
            sum.health = health ?? StreamHealth()
            sum.health?.counts.add(former.counts)
        }
        return sum
    }

    /// Writes the members of one statistics object.
    package func write(elapsed: Nanoseconds, bitRate: Int, isFinal: Bool, into writer: inout JSONWriter) {
        writer.member("seconds", thousandths: Int(elapsed.count / 1_000_000))
        if isFinal { writer.member("final", true) }
        writer.member("bytes", byteCount)
        writer.member("bitsPerSecond", bitRate)
        writer.member("peakBitsPerSecond", counters[isFinal ? .highestBitRate : .peakBitRate])
        for counter in RunTotals.listed { writer.member(named: "\(counter)", counters[counter]) }
        for counter in DetailCounter.allCases where !counter.isGauge {
            writer.member(named: "\(counter)", counters[counter])
        }
        writer.member("latencyMs", thousandths: counters[.latencyNanoseconds] / 1000)
        writer.member("roundTripMs", thousandths: counters[.roundTripNanoseconds] / 1000)
        writer.member("jitterMs", thousandths: counters[.jitterNanoseconds] / 1000)
        writer.member("driftPpm", thousandths: counters[.clockDriftPartsPerBillion])
        if counters[.screenErrorNanoseconds] != 0 {
            writer.member("screenErrorMs", thousandths: counters[.screenErrorNanoseconds] / 1000)
        }
        // Only members of a tree have these.
        if let path = FeedPath(rawValue: counters[.feedPath]) {
            writer.member("fed", path.name)
            writer.member("bridge", counters[.bridging] != 0)
        }
        if let rendition { writer.member("rendition", rendition.description) }
        if counters[.failovers] != 0 { writer.member("onBackup", counters[.onBackup] != 0) }
        if counters[.firstPacketNanoseconds] != 0 {
            writer.member("firstPacketMs", thousandths: counters[.firstPacketNanoseconds] / 1000)
        }
        if counters[.firstFrameNanoseconds] != 0 {
            writer.member("firstFrameMs", thousandths: counters[.firstFrameNanoseconds] / 1000)
        }
    }
}

extension PlayingEntry {
    /// Writes the member `playing`. `shown` gives what the reader may see of a location.
    package func write(showing shown: (String) -> String, into writer: inout JSONWriter) {
        writer.object("playing") { writer in
            writer.member("entry", shown(location))
            writer.member("number", number)
            writer.member("count", count)
            writer.member("position", thousandths: Int(position.count / 1_000_000))
            if let length { writer.member("length", thousandths: Int(length.count / 1_000_000)) }
        }
    }
}
