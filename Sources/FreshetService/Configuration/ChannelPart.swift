import FreshetEngine
import FreshetCore

/// A part of a channel. A change of a setting may restart the parts that the setting belongs to, and no others.
enum ChannelPart: CaseIterable {
    /// Where the stream comes from, and how it is decoded and paced. Every output gets a new stream.
    case source
    case backup, http, recording, destinations, tree, renditions, announcement, cache

    /// What sends the channel's RTP stream, or describes it.
    static let senders: Set<ChannelPart> = [.destinations, .tree, .renditions, .announcement, .cache]
    private static let trees: Set<ChannelPart> = [.tree, .announcement]

    /// The options that channels take over from the commands, and that have no ``SettingDeclaration``.
    private static let options: [(parts: Set<ChannelPart>, settings: [String])] = [
        (
            [.source],
            [
                "loop", "streams", "format", "live", "user-agent", "header", "input-options", "congestion",
                "fallback", "repair", "multicast", "quality", "bridge", "no-forward", "uplink", "site",
                "standby",
                "from", "heal", "heal-for", "transport", "secret", "pace", "speed", "filter", "subtitles",
                "subtitles-burn",
            ]
        ),
        ([.source, .recording], ["transcode", "video-rate", "audio-rate", "size"]),
        (
            senders.union([.source]),
            ["history", "mux-rate", "smoothing", "ts-packets", "sign", "encrypt", "stripes"]
        ),
        ([.source, .backup, .destinations], ["ca-file", "insecure"]),
        ([.backup], ["backup", "backup-after"]),
        ([.recording], ["duration", "segment", "segment-align", "index", "keep-size"]),
        ([.destinations, .announcement], ["ttl", "sdp"]),
        (trees, ["name", "listen", "wait-viewers", "token", "require-token", "island", "parity"]),
        (trees.union([.source, .cache]), ["cache", "cache-size", "serve", "serve-rate", "linger"]),
        ([.renditions], ["renditions"]),
    ]

    /// The parts of each setting. One of the source and of other parts restarts the source only if that uses it.
    static let bySetting: [String: Set<ChannelPart>] = {
        let declared = ([SettingDeclaration].channel + .channelOptions).map { declaration in
            guard case .parts(let parts) = declaration.reload else {
                return (declaration.name, Set<ChannelPart>())
            }
            return (declaration.name, parts)
        }
        let others = options.flatMap { parts, settings in settings.map { ($0, parts) } }
        return Dictionary(uniqueKeysWithValues: declared + others)
    }()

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
