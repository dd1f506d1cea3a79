/// A setting of the service file. The manual's list of settings is generated from these.
struct SettingDeclaration: Sendable {
    let name: String
    /// The value that leaving it out stands for; `nil` if there is none, or if the help explains it.
    let defaultText: String?
    /// Whole sentences in Markdown.
    let help: String

    fileprivate init(_ name: String, default defaultText: String? = nil, _ help: String) {
        self.name = name
        self.defaultText = defaultText
        self.help = help
    }
}

extension [SettingDeclaration] {
    /// The top level of the file.
    static let service: Self = [
        Element(
            "listen", default: "127.0.0.1:8080",
            "The address of the HTTP server. `*:8080` is every IPv4 address, and `[::]:8080` adds IPv6. "
                + "A port alone is on the loopback interface."),
        Element("tls", "The certificate and key with which the server speaks HTTPS."),
        Element(
            "public-url",
            "The URL by which viewers reach the service, for `/channels.m3u`, `freshet token` and the "
                + "dashboard. Without it, the request's `Host` header is used."),
        Element(
            "trusted-proxies",
            "The addresses or subnets of reverse proxies whose `X-Forwarded-For` and "
                + "`X-Forwarded-Proto` headers count."),
        Element(
            "access", default: "open",
            "With `token`, the channels, the dashboard, the metrics and the API need a token."),
        Element(
            "clients", default: "1000",
            "The maximum number of viewers in all channels: browsers, HTTP clients and SRT clients. It "
                + "can be up to 50000."),
        Element(
            "threads",
            "The maximum number of threads for the channels' network work. HTTP clients get as many "
                + "again. The default is one for each processor that the CPU affinity and quota allow, "
                + "up to 8."),
        Element(
            "browser-transcodes", default: "1",
            "The maximum number of channels whose video is transcoded for browsers at once."),
        Element("channels", "The channels by name, up to 4096. Each is an object, or its source alone."),
        Element("import", "One or more M3U lists whose entries become channels."),
        Element("publish", "The ingest ports, to which encoders such as OBS publish."),
        Element("udpxy", "The multicast groups that players may request by udpxy's paths."),
        Element("api", "Who may change channels through the API, and which files these channels may use."),
        Element("sites", "The offices in which browsers forward to each other, by name."),
        Element("stun", "The STUN server that browsers ask in place of this service, as `stun:HOST:PORT`."),
        Element(
            "token-signer", "In a site's gateway, the public key of the service whose viewers it admits."),
        Element("log", default: "text", "The format of the log: `text` or `json`."),
        Element(
            "log-level", default: "info",
            "The lowest level that is logged: `debug`, `info`, `warning` or `error`."),
        Element("hook", "A shell command that runs at each event of every channel."),
        Element(
            "hook-timeout",
            "How long a hook may run, or 0 for no limit. The default is 30s, and 1h for the event "
                + "`segment`."),
    ]

    /// `tls`.
    static let tls: Self = [
        Element("certificate", "The PEM file with the server's certificate, followed by its chain."),
        Element("key", "The PEM file with the RSA or EC key, without a passphrase."),
    ]

    /// `publish`.
    static let publish: Self = [
        Element(
            "rtmp",
            "The `ADDRESS:PORT` for RTMP publishers. `*:1935` is every IPv4 and IPv6 address. A port "
                + "alone is on the loopback interface."),
        Element("srt", "The `ADDRESS:PORT` for SRT publishers and SRT clients, such as `*:8890`."),
        Element(
            "srt-passphrase",
            "The SRT passphrase of channels that have none of their own. It has 10 to 79 characters."),
        Element(
            "srt-latency", default: "120ms",
            "How long SRT may retransmit a lost packet, from 20ms to 8s. A caller may ask for more."),
    ]

    /// `udpxy`.
    static let udpxy: Self = [
        Element("groups", "The allowed groups, such as `239.1.1.1`, `239.1.1.1:5004` or `239.1.0.0/16`."),
        Element(
            "interface",
            "The network interface on which the groups are joined. Without it, the routes decide."),
        Element("limit", default: "64", "The maximum number of groups that are joined at once."),
    ]

    /// `api`.
    static let api: Self = [
        Element(
            "token",
            "The API's token, which can also be in `FRESHET_API_TOKEN`. Without a token, the API is "
                + "read-only."),
        Element("token-file", "A file that contains the API's token."),
        Element("folders", "The folders in which channels of the API may read and write files."),
        Element(
            "state-file",
            "The file in which changes are saved, or `false` not to save them. The default is in the "
                + "state folder."),
    ]

    /// A member of `sites`.
    static let site: Self = [
        Element("subnets", "The addresses or subnets from which the site's browsers connect."),
        Element("peers", default: "true", "With `false`, the site's browsers do not forward to each other."),
        Element(
            "uplink",
            "The maximum bit rate that the site's browsers take from this service, in all channels "
                + "together. It is at least 100k. Without it, the service learns what fits."),
        Element("gateway", "The URL of a service inside the site, from which its browsers take the stream."),
    ]

    /// An item of `import`, which also has most settings of a channel.
    static let list: Self = [
        Element("file", "The path of the M3U list. A relative path starts at the service file's folder.")
    ]

    /// A channel's `record` as an object, which also has the options of a recording.
    static let recording: Self = [
        Element("output", "The name of the recording's file, or the pattern for its segments.")
    ]

    /// A member of `channels`, which also has the options of ``ChannelForm``.
    static let channel: Self = [
        Element("source", "A stream URL, a URL that FFmpeg opens, a file, a list of files, or `publish`."),
        Element(
            "to",
            "One or more destinations: `rtp://`, `rist://`, `udp://`, `srt://`, `rtmp://` or a "
                + "coordinator's source URL."),
        Element("record", "The name of the recording's file, the pattern for its segments, or an object."),
        Element(
            "tree", default: "false",
            "Opens a relay tree. The value is `true`, or a name for the stream. Each tree needs its own "
                + "`listen`."),
        Element(
            "http", default: "true",
            "With `false`, the channel has no HTTP output. HTTP clients get the decrypted stream even "
                + "with `encrypt`, so use `tls`."),
        Element(
            "peers", default: "false",
            "With `true`, the viewers' browsers forward the stream to each other (P2P)."),
        Element(
            "rewind-from",
            "A time such as `2030-05-17T14:30:00Z`. Nobody can rewind to what was recorded before it."),
        Element(
            "on-demand", default: "false",
            "With `true`, the channel starts for its first viewer and stops 10 s after the last. A "
                + "duration changes that wait."),
        Element(
            "restart",
            "When the channel starts again: `always`, `on-failure` or `never`. The default is `always`, "
                + "and `on-failure` for local files that are not on demand."),
        Element(
            "access",
            "With `token`, viewers need a token. With `open`, they do not. The default is the service's "
                + "`access`."),
        Element(
            "publish-key",
            "The stream key of the channel's publisher. It has up to 128 ASCII characters, without "
                + "spaces or any of `/?#&,%`."),
        Element(
            "srt-passphrase",
            "The passphrase of the channel's SRT publishers and clients, in place of the service's."),
        Element("clients", "The maximum number of viewers of this channel."),
        Element(
            "http-buffer",
            "The maximum size of the buffer for HTTP clients, from 256KiB to 1GiB. The default is 1MiB, "
                + "and more for a long GOP."),
        Element("hook", "A shell command that replaces the service's `hook` for this channel."),
        Element(
            "pipeline",
            "Stages as text, or the path of a pipeline file, in place of `source`, `to`, `record` and "
                + "`tree`."),
        Element(
            "title", "The title in the dashboard and in `/channels.m3u`. The default is the channel's name."),
        Element("logo", "The channel's `tvg-logo` in `/channels.m3u`."),
        Element("group", "The channel's `group-title` in `/channels.m3u`."),
        Element("number", "The channel's `tvg-chno` in `/channels.m3u`."),
        Element("tvg-id", "The channel's `tvg-id` in `/channels.m3u`. The default is the channel's name."),
        Element("tvg-name", "The channel's `tvg-name` in `/channels.m3u`."),
    ]

    /// The options of ``ChannelForm`` to which ``ChannelComposer`` gives another default or meaning than the commands.
    static let channelOptions: Self = [
        Element(
            "stay", default: "true",
            "The channel keeps running when a received stream ends, and continues when it restarts."),
        Element(
            "reconnect",
            "The channel opens a live source again without restarting. This is the default with a tree, "
                + "an RTP or UDP destination, or a publisher."),
        Element(
            "timeout",
            "How long the source may be silent before it is opened again. The default is 10s for a "
                + "server or a publisher, and otherwise no limit."),
        Element(
            "latency",
            "How long a missing packet is waited for. A channel that receives a stream waits so long itself, by "
                + "default 200ms. Any other channel plans for receivers that do."),
        Element(
            "batch",
            "How long packets may wait to be read or sent together, which saves CPU. The default is 0, "
                + "except in a channel that only feeds HTTP clients."),
        Element(
            "fec",
            "A scheme such as `rlc:10%`, `adaptive` or `2022-1:10x5` adds FEC to what is sent. `auto`, "
                + "`on` and `off` say whether the source's FEC is used."),
        Element(
            "keep",
            "How long the channel keeps the stream on disk. That is its cache if it has `cache` or `serve`, "
                + "and otherwise the recording's segments."),
        Element(
            "rewind",
            "How far back viewers can go, such as `2h`. They use the channel's `record` if that has segments "
                + "of MPEG-TS, and otherwise a recording in the state folder."),
        Element(
            "interface",
            "The network interface for the channel's multicast groups, by name or address. "
                + "`interface=` in a URL overrides it."),
        Element(
            "children", "The maximum number of viewers to which the channel sends directly in a relay tree."),
        Element("token-file", "A file with the access token of the tree that the channel joins or opens."),
        Element(
            "announce", default: "false",
            "Announces the channel's groups and tree by SAP. The value is `true`, or another title than "
                + "the channel's."),
        Element(
            "plain", default: "false",
            "With `true`, an encrypted stream may leave unencrypted by `to` or `tree`."),
    ]
}
