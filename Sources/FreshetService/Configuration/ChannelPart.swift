import FreshetEngine
import FreshetCore

/// A part of a channel. A change of a setting may restart the parts that the setting belongs to, and no others.
enum ChannelPart: CaseIterable {
    /// Access, limits and labels, which restart nothing.
    case policy
    /// Where the stream comes from, and how it is decoded and paced. Every output gets a new stream.
    case source
    case backup, http, recording, destinations, tree, renditions, announcement, cache

    /// What sends the channel's RTP stream, or describes it.
    private static let senders: Set<ChannelPart> = [.destinations, .tree, .renditions, .announcement, .cache]
    private static let trees: Set<ChannelPart> = [.tree, .announcement]

    /// A setting of the source and of other parts restarts the source only in a channel whose source uses it.
    private static let declarations: [(parts: Set<ChannelPart>, settings: [String])] = [
        (
            [.policy],
            [
                "clients", "http-buffer", "peers", "on-demand", "restart", "hook", "publish-key",
                "srt-passphrase", "logo", "group", "number", "tvg-id", "tvg-name", "rewind-from",
            ]
        ),
        ([.policy, .announcement], ["title"]),
        (trees.union([.policy, .renditions, .cache]), ["access"]),
        (
            [.source],
            [
                "source", "pipeline", "loop", "streams", "format", "timeout", "reconnect", "stay", "live",
                "user-agent", "header", "input-options", "congestion", "fallback", "batch", "repair",
                "multicast", "quality", "bridge", "no-forward", "uplink", "site", "standby", "from", "heal",
                "heal-for", "transport", "secret", "pace", "speed", "filter",
            ]
        ),
        ([.source, .recording], ["transcode", "video-rate", "audio-rate", "size"]),
        (
            senders.union([.source]),
            [
                "latency", "interface", "fec", "history", "mux-rate", "smoothing", "ts-packets", "sign",
                "encrypt",
                "stripes",
            ]
        ),
        ([.source, .backup, .destinations], ["ca-file", "insecure"]),
        ([.backup], ["backup", "backup-after"]),
        ([.http], ["http"]),
        ([.recording], ["record", "duration", "segment", "index", "keep-size", "rewind"]),
        ([.destinations, .announcement], ["to", "ttl", "sdp", "plain"]),
        (trees, ["tree", "name", "listen", "wait-viewers", "token", "require-token", "island", "parity"]),
        (trees.union([.source]), ["children", "token-file"]),
        (trees.union([.source, .cache]), ["cache", "cache-size", "serve", "serve-rate", "linger"]),
        (trees.union([.source, .cache, .recording]), ["keep"]),
        ([.renditions], ["renditions"]),
        ([.announcement], ["announce"]),
    ]

    /// The parts of each setting.
    static let bySetting = Dictionary(
        uniqueKeysWithValues: declarations.flatMap { parts, settings in settings.map { ($0, parts) } })

    /// True for a setting that an output other than HTTP uses, and that is no output itself.
    static func isOptionOfOutput(_ setting: String) -> Bool {
        !["to", "tree", "name", "record", "rewind", "access", "title"].contains(setting)
            && bySetting[setting]?.isDisjoint(with: senders.union([.recording])) == false
    }

    /// True when a setting differs that belongs to the source alone. The parameters of a pipeline file count as such.
    static func needsRestart(from former: JSON5Value, to next: JSON5Value) -> Bool {
        let former = ChannelDefinition.expanded(former)
        let next = ChannelDefinition.expanded(next)
        return ((former.members ?? []) + (next.members ?? [])).contains { member in
            bySetting[member.name] ?? [.source] == [.source]
                && former[member.name]?.jsonText != next[member.name]?.jsonText
        }
    }
}
