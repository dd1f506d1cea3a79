/// One line of a segment's sidecar: the bytes from a keyframe on, or about a second of those that follow.
///
/// The line is `START END OFFSET BYTES FLAGS`. Times are those of arrival, in Unix milliseconds.
struct SidecarEntry: Equatable {
    /// What holds for an entry. In a line, each flag is a letter.
    struct Flags: OptionSet {
        let rawValue: UInt8

        static let keyframe = Flags(rawValue: 1)
        /// It does not continue the entry before it: the recorder or the source was away.
        static let discontinuity = Flags(rawValue: 2)
        /// The PAT, the PMT or the video's SPS has changed since the last keyframe.
        static let newTables = Flags(rawValue: 4)
        /// All of it has arrived while the channel needed no token.
        static let open = Flags(rawValue: 8)
        /// All of it is of the channel's backup.
        static let backup = Flags(rawValue: 16)
        /// A parameter set of the video has changed since the last keyframe.
        static let newParameterSets = Flags(rawValue: 32)
    }

    /// A line that claims more is damaged. The builder ends an entry at a quarter of this.
    static let byteLimit: Int64 = 16 << 20
    private static let letters = Array("kdtobp".utf8)

    var start: Int64
    var end: Int64
    var offset: Int64
    var byteCount: Int64 = 0
    var flags: Flags

    var endOffset: Int64 { offset + byteCount }

    var line: String {
        let set = Self.letters.indices.filter { flags.rawValue & (1 << $0) != 0 }.map { Self.letters[$0] }
        return "\(start) \(end) \(offset) \(byteCount) -\(String(decoding: set, as: UTF8.self))\n"
    }
}

extension SidecarEntry {
    /// Reads `line`, which has no line end; `nil` if it is damaged.
    init?(_ line: ArraySlice<UInt8>) {
        var rest = line
        func number() -> Int64? {
            let digits = rest.prefix { $0 &- UInt8(ascii: "0") < 10 }
            rest = rest.dropFirst(digits.count)
            guard (1...15).contains(digits.count), rest.popFirst() == UInt8(ascii: " ") else { return nil }
            return digits.reduce(0) { $0 * 10 + Int64($1 - UInt8(ascii: "0")) }
        }
        guard let start = number(), let end = number(), let offset = number(), let byteCount = number(),
            rest.popFirst() == UInt8(ascii: "-"), byteCount <= Self.byteLimit,
            (start..<max(start, RewindView.latestTime)).contains(end)
        else { return nil }
        var flags = Flags()
        for letter in rest {
            if let bit = Self.letters.firstIndex(of: letter) { flags.insert(Flags(rawValue: 1 << bit)) }
        }
        self.init(start: start, end: end, offset: offset, byteCount: byteCount, flags: flags)
    }
}
