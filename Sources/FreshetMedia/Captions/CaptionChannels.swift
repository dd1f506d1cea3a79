/// Sorts the pairs of CEA-608 into its channels CC1 to CC4, which libavcodec's decoder would mix.
struct CaptionChannels {
    /// For each field: the channel, from 0, that its characters are for; `nil` in text mode and in extended data.
    private var current: [Int?] = [nil, nil]
    /// The channels that are in text mode, which shows no captions.
    private var inTextMode: Set<Int> = []

    /// The channel of the next pair, and the pair as the first channel of the first field would have it.
    mutating func sort(_ pair: EmbeddedCaptions.Pair) -> (channel: Int, bytes: [UInt8])? {
        guard pair.hasData else { return nil }
        var first = pair.first
        if pair.isControl {
            let channel = 2 * pair.field + Int(first >> 3 & 1)
            // The parity changes with the channel's bit.
            if first & 0x08 != 0 { first ^= 0x88 }
            if first & 0x7E == 0x14 {
                switch pair.second & 0x7F {
                case 0x2A, 0x2B: inTextMode.insert(channel)
                case 0x20, 0x25...0x27, 0x29: inTextMode.remove(channel)
                default: break
                }
            }
            current[pair.field] = inTextMode.contains(channel) ? nil : channel
        } else if (0x01...0x0F).contains(first & 0x7F) {
            current[pair.field] = nil
        }
        return current[pair.field].map { ($0, [0xFC, first, pair.second]) }
    }
}
