import FreshetWire

/// Divides the packets of a recording into ``SidecarEntry`` values. Times are in milliseconds.
struct SidecarBuilder {
    /// Audio has nothing but keyframes, so one begins an entry only so long after the last.
    private static let keyframeSpacingMicroseconds: Int64 = 400_000
    /// Readers get only complete entries, so they are up to this far behind the stream.
    private static let longestEntry: Int64 = 1200

    private var current: SidecarEntry?
    /// How much of the stream had played at the last keyframe that began an entry.
    private var keyframeMicroseconds: Int64?
    private var tables: [UInt8]?
    private var parameterSets = ParameterSetWatch()
    private var isContinuous: Bool
    private var lastStart: Int64 = 0

    /// A builder whose first entry `continues` an earlier one, as far as is known.
    init(continues: Bool) { isContinuous = continues }

    /// Takes the `packet` at `offset`, which `cutter` has just seen. Returns the entry that ends before it.
    mutating func take(_ packet: UnsafeRawBufferPointer, at offset: Int64, time: Int64, cutter: StreamCutter)
        -> SidecarEntry?
    {
        defer {
            if parameterSets.isReading, cutter.isInFrame {
                let changes = parameterSets.take(packet)
                current?.flags.formUnion(changes)
            }
        }
        let played = cutter.isAtKeyframe ? cutter.playedMicroseconds ?? 0 : nil
        if let entry = current, time - entry.start < Self.longestEntry,
            offset - entry.offset < SidecarEntry.byteLimit / 4, !isSpaced(played)
        {
            current?.end = max(entry.end, time)
            return nil
        }
        let complete = end(at: offset)
        lastStart = max(time, lastStart + 1)
        var flags: SidecarEntry.Flags = exchange(&isContinuous, with: true) ? [] : .discontinuity
        if let played {
            keyframeMicroseconds = played
            flags.insert(.keyframe)
            parameterSets.beginKeyframe(streamType: cutter.streamType)
            // The fourth byte of a packet has its continuity counter.
            let size = TSPacket.byteCount
            let next = cutter.tables.enumerated().map { $0 % size == 3 ? 0 : $1 }
            if exchange(&tables, with: next) != next { flags.insert(.newTables) }
        }
        current = SidecarEntry(start: lastStart, end: lastStart, offset: offset, flags: flags)
        return complete
    }

    /// Ends the entry at `offset`, which is the end of its segment.
    mutating func end(at offset: Int64) -> SidecarEntry? {
        guard var entry = current.take() else { return nil }
        entry.byteCount = offset - entry.offset
        return entry
    }

    /// The next packet follows an outage.
    mutating func interrupt() {
        isContinuous = false
        keyframeMicroseconds = nil
    }

    /// The clock has been set, so the next entry may begin before the last.
    mutating func restartTimes() {
        lastStart = 0
        isContinuous = false
    }

    private func isSpaced(_ played: Int64?) -> Bool {
        guard let played else { return false }
        return keyframeMicroseconds.map { played - $0 >= Self.keyframeSpacingMicroseconds } ?? true
    }
}
