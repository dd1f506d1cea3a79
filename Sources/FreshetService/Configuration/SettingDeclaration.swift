/// A setting of the service file. The manual's list of settings is generated from these.
struct SettingDeclaration: Sendable {
    /// How a reload applies a change of the setting. `Tests/System/Reload` compares each with a fresh start.
    enum Reload: Sendable {
        /// The service takes the new value, and nothing restarts.
        case live
        /// ``ServicePorts`` moves a server.
        case port
        /// Channels are added, changed or removed.
        case channels
        /// At most these parts of its channel restart.
        case parts(Set<ChannelPart>)
        /// The members of its object have declarations of their own.
        case members
        /// The reload is refused unless this function gives the same for both files.
        case restart(@Sendable (ServiceConfiguration) -> String)
    }

    let name: String
    let reload: Reload
    /// The value that leaving it out stands for; `nil` if there is none, or if the help explains it.
    let defaultText: String?
    /// Whole sentences in Markdown.
    let help: String

    fileprivate init(_ name: String, _ reload: Reload, default defaultText: String? = nil, _ help: String) {
        self.name = name
        self.reload = reload
        self.defaultText = defaultText
        self.help = help
    }
}

extension [SettingDeclaration] {
    /// All that are not a channel's, by their paths.
    static var ofService: [(name: String, declaration: SettingDeclaration)] {
        let objects: [(prefix: String, members: Self)] = [
            ("", service), ("tls.", tls), ("publish.", publish), ("udpxy.", udpxy), ("api.", api),
            ("sites.", site), ("import.", list),
        ]
        return objects.flatMap { prefix, members in members.map { (prefix + $0.name, $0) } }
    }

    /// The top level of the file.
    static let service: Self = [
        Element(
            "listen", .port, default: "127.0.0.1:8080",
            "The address of the HTTP server. `*:8080` is every IPv4 address, and `[::]:8080` adds IPv6. "
                + "A port alone is on the loopback interface."),
        Element("tls", .port, "The certificate and key with which the server speaks HTTPS."),
        Element(
            "public-url", .live,
            "The URL by which viewers reach the service, for `/channels.m3u`, `freshet token` and the "
                + "dashboard. Without it, the request's `Host` header is used."),
        Element(
            "trusted-proxies", .live,
            "The addresses or subnets of reverse proxies whose `X-Forwarded-For` and "
                + "`X-Forwarded-Proto` headers count."),
        Element(
            "access", .live, default: "open",
            "With `token`, the channels, the dashboard, the metrics and the API need a token."),
        Element(
            "clients", .live, default: "1000",
            "The maximum number of viewers in all channels: browsers, HTTP clients and SRT clients. It "
                + "can be up to 50000."),
        Element(
            "threads", .restart { "\($0.threadCount ?? 0)" },
            "The maximum number of threads for the channels' network work. HTTP clients get as many "
                + "again. The default is one for each processor that the CPU affinity and quota allow, "
                + "up to 8."),
        Element(
            "browser-transcodes", .live, default: "1",
            "The maximum number of channels whose video is transcoded for browsers at once."),
        Element(
            "channels", .channels, "The channels by name, up to 4096. Each is an object, or its source alone."
        ),
        Element("import", .channels, "One or more M3U lists whose entries become channels."),
        Element("publish", .members, "The ingest ports, to which encoders such as OBS publish."),
        Element("udpxy", .members, "The multicast groups that players may request by udpxy's paths."),
        Element(
            "api", .members,
            "Who may change channels through the API, and which files these channels may use."),
        Element("sites", .members, "The offices in which browsers forward to each other, by name."),
        Element(
            "stun", .live, "The STUN server that browsers ask in place of this service, as `stun:HOST:PORT`."),
        Element(
            "token-signer", .live,
            "In a site's gateway, the public key of the service whose viewers it admits."),
        Element("log", .live, default: "text", "The format of the log: `text` or `json`."),
        Element(
            "log-level", .live, default: "info",
            "The lowest level that is logged: `debug`, `info`, `warning` or `error`."),
        Element("hook", .live, "A shell command that runs at each event of every channel."),
        Element(
            "hook-timeout", .live,
            "How long a hook may run, or 0 for no limit. The default is 30s, and 1h for the event "
                + "`segment`."),
    ]

    /// `tls`.
    static let tls: Self = [
        Element("certificate", .live, "The PEM file with the server's certificate, followed by its chain."),
        Element("key", .live, "The PEM file with the RSA or EC key, without a passphrase."),
    ]

    /// `publish`.
    static let publish: Self = [
        Element(
            "rtmp", .port,
            "The `ADDRESS:PORT` for RTMP publishers. `*:1935` is every IPv4 and IPv6 address. A port "
                + "alone is on the loopback interface."),
        Element("srt", .port, "The `ADDRESS:PORT` for SRT publishers and SRT clients, such as `*:8890`."),
        Element(
            "srt-passphrase", .live,
            "The SRT passphrase of channels that have none of their own. It has 10 to 79 characters."),
        Element(
            "srt-latency", .live, default: "120ms",
            "How long SRT may retransmit a lost packet, from 20ms to 8s. A caller may ask for more."),
    ]

    /// `udpxy`.
    static let udpxy: Self = [
        Element(
            "groups", .channels,
            "The allowed groups, such as `239.1.1.1`, `239.1.1.1:5004` or `239.1.0.0/16`."),
        Element(
            "interface", .channels,
            "The network interface on which the groups are joined. Without it, the routes decide."),
        Element("limit", .channels, default: "64", "The maximum number of groups that are joined at once."),
    ]

    /// `api`.
    static let api: Self = [
        Element(
            "token", .live,
            "The API's token, which can also be in `FRESHET_API_TOKEN`. Without a token, the API is "
                + "read-only."),
        Element("token-file", .live, "A file that contains the API's token."),
        Element("folders", .channels, "The folders in which channels of the API may read and write files."),
        Element(
            "state-file", .restart(\.stateIdentity),
            "The file in which changes are saved, or `false` not to save them. The default is in the "
                + "state folder."),
    ]

    /// A member of `sites`.
    static let site: Self = [
        Element("subnets", .live, "The addresses or subnets from which the site's browsers connect."),
        Element(
            "peers", .live, default: "true", "With `false`, the site's browsers do not forward to each other."
        ),
        Element(
            "uplink", .live,
            "The maximum bit rate that the site's browsers take from this service, in all channels "
                + "together. It is at least 100k. Without it, the service learns what fits."),
        Element(
            "gateway", .live, "The URL of a service inside the site, from which its browsers take the stream."
        ),
    ]

    /// An item of `import`, which also has most settings of a channel.
    static let list: Self = [
        Element(
            "file", .channels,
            "The path of the M3U list. A relative path starts at the service file's folder.")
    ]

    /// A channel's `record` as an object, which also has the options of a recording.
    static let recording: Self = [
        Element(
            "output", .parts([.recording]),
            "The name of the recording's file, or the pattern for its segments.")
    ]

    /// A member of `channels`, which also has the options of ``ChannelForm``.
    static let channel: Self = [
        Element(
            "source", .parts([.source]),
            "A stream URL, a URL that FFmpeg opens, a file, a list of files, or `publish`."),
        Element(
            "to", .parts([.destinations, .announcement]),
            "One or more destinations: `rtp://`, `rist://`, `udp://`, `srt://`, `rtmp://` or a "
                + "coordinator's source URL."),
        Element(
            "record", .parts([.recording]),
            "The name of the recording's file, the pattern for its segments, or an object."),
        Element(
            "tree", .parts([.tree, .announcement]), default: "false",
            "Opens a relay tree. The value is `true`, or a name for the stream. Each tree needs its own "
                + "`listen`."),
        Element(
            "http", .parts([.http]), default: "true",
            "With `false`, the channel has no HTTP output. HTTP clients get the decrypted stream even "
                + "with `encrypt`, so use `tls`."),
        Element(
            "peers", .live, default: "false",
            "With `true`, the viewers' browsers forward the stream to each other (P2P)."),
        Element(
            "rewind-from", .live,
            "A time such as `2030-05-17T14:30:00Z`. Nobody can go back to what came before it, by any route."),
        Element(
            "on-demand", .live, default: "false",
            "With `true`, the channel starts for its first viewer and stops 10 s after the last. A "
                + "duration changes that wait."),
        Element(
            "restart", .live,
            "When the channel starts again: `always`, `on-failure` or `never`. The default is `always`, "
                + "and `on-failure` for local files that are not on demand."),
        Element(
            "access", .parts([.tree, .announcement, .renditions, .cache]),
            "With `token`, viewers need a token. With `open`, they do not. The default is the service's "
                + "`access`."),
        Element(
            "publish-key", .live,
            "The stream key of the channel's publisher. It has up to 128 ASCII characters, without "
                + "spaces or any of `/?#&,%`."),
        Element(
            "srt-passphrase", .live,
            "The passphrase of the channel's SRT publishers and clients, in place of the service's."),
        Element("clients", .live, "The maximum number of viewers of this channel."),
        Element(
            "http-buffer", .live,
            "The maximum size of the buffer for HTTP clients, from 256KiB to 1GiB. The default is 1MiB, "
                + "and more for a long GOP."),
        Element("hook", .live, "A shell command that replaces the service's `hook` for this channel."),
        Element(
            "pipeline", .parts([.source]),
            "Stages as text, or the path of a pipeline file, in place of `source`, `to`, `record` and "
                + "`tree`."),
        Element(
            "title", .parts([.announcement]),
            "The title in the dashboard and in `/channels.m3u`, and the service name of a stream that the channel remuxes. "
                + "The default is the channel's name."),
        Element("logo", .live, "The channel's `tvg-logo` in `/channels.m3u`."),
        Element("group", .live, "The channel's `group-title` in `/channels.m3u`."),
        Element("number", .live, "The channel's `tvg-chno` in `/channels.m3u`."),
        Element(
            "tvg-id", .live, "The channel's `tvg-id` in `/channels.m3u`. The default is the channel's name."),
        Element("tvg-name", .live, "The channel's `tvg-name` in `/channels.m3u`."),
    ]

    /// The options of ``ChannelForm`` to which ``ChannelComposer`` gives another default or meaning than the commands.
    static let channelOptions: Self = [
        Element(
            "stay", .parts([.source]), default: "true",
            "The channel keeps running when a received stream ends, and continues when it restarts."),
        Element(
            "reconnect", .parts([.source]),
            "The channel opens a live source again without restarting. This is the default with a tree, "
                + "an RTP or UDP destination, or a publisher."),
        Element(
            "timeout", .parts([.source]),
            "How long the source may be silent before it is opened again. The default is 8s for a "
                + "server, 10s for a publisher, and otherwise no limit."),
        Element(
            "latency", .parts(ChannelPart.senders.union([.source])),
            "How long a missing packet is waited for. A channel that receives a stream waits so long itself, by "
                + "default 200ms. Any other channel plans for receivers that do."),
        Element(
            "batch", .parts([.source]),
            "How long packets may wait to be read or sent together, which saves CPU. The default is 0, "
                + "except in a channel that only feeds HTTP clients."),
        Element(
            "fec", .parts(ChannelPart.senders.union([.source])),
            "A scheme such as `rlc:10%`, `adaptive` or `2022-1:10x5` adds FEC to what is sent. `auto`, "
                + "`on` and `off` say whether the source's FEC is used."),
        Element(
            "keep", .parts([.source, .tree, .announcement, .cache, .recording]),
            "How long the recording's segments are kept, such as `7d`. Beside a cache it needs `cache-keep`."),
        Element(
            "cache-keep", .parts([.source, .tree, .announcement, .cache]),
            "How much of the stream the cache keeps. The default is `30min`, or `30s` without `cache`."),
        Element(
            "rewind", .parts([.recording]),
            "How far back viewers can go, such as `2h`. They use the channel's `record` if that has segments "
                + "of MPEG-TS, and otherwise a recording in the state folder."),
        Element(
            "interface", .parts(ChannelPart.senders.union([.source])),
            "The network interface for the channel's multicast groups, by name or address. "
                + "`interface=` in a URL overrides it."),
        Element(
            "children", .parts([.source, .tree, .announcement]),
            "The maximum number of viewers to which the channel sends directly in a relay tree."),
        Element(
            "token-file", .parts([.source, .tree, .announcement]),
            "A file with the access token of the tree that the channel joins or opens."),
        Element(
            "announce", .parts([.announcement]), default: "false",
            "Announces the channel's groups and tree by SAP. The value is `true`, or another title than "
                + "the channel's."),
        Element(
            "plain", .parts([.destinations, .announcement]), default: "false",
            "With `true`, an encrypted stream may leave unencrypted by `to` or `tree`."),
    ]
}
