internal import FreshetCore

/// `tree-receive`: joins a relay tree, gives its packets as they come, and forwards them to the members that the
/// coordinator puts below. See ``ReceiveStage``.
struct TreeReceiveVariant: ReceiveVariant {
    static var descriptor: StageDescriptor {
        StageDescriptor(
            name: "tree-receive", summary: "joins a relay tree: receives, and forwards to others",
            takes: .none, gives: .rtp,
            parameters: [
                StageParameter(
                    "url", .text, default: nil, "freshet://HOST:PORT/NAME?pin=…, as the source prints it"),
                StageParameter(
                    "latency", .latency, default: "200ms",
                    "how long later stages wait for a lost packet, and so how long it is requested; auto: 200ms"
                ),
                StageParameter("no-forward", .flag, default: "false", "receive only"),
                StageParameter(
                    "standby", .flag, default: "false", "take over when a relay next to the source fails"),
                StageParameter(
                    "give", .flag, default: "true",
                    "pass the packets to the next stage; false: only forward them"),
                StageParameter(
                    "site", .text, default: "",
                    "members that name one site share one copy of the stream; default: by address"),
                StageParameter(
                    "uplink", .bitRate, default: "",
                    "upload bandwidth available for forwarding; applies once the stream's bit rate is known"
                ),
                StageParameter(
                    "batch", .duration, default: "0",
                    "read and forward packets only this often: less CPU, more delay"),
                StageParameter(
                    "timeout", .seconds, default: "0", "end after this long without a packet; 0: never"),
                StageParameter(
                    "quality", .text, default: "source",
                    "which rendition: source, one such as 360p, or auto, which needs a later splice stage"
                ),
                ReceiveOptions.onTimeoutParameter, ReceiveOptions.stayParameter,
            ] + MulticastOptions.receiving + CongestionParameters.all + TreeOptions.parameters
                + CacheOptions.parameters + FetchOptions.parameters,
            example:
                "tree-receive url=freshet://192.0.2.7:7400/show ! reorder latency=500 ! depacketize ! record output=show.ts"
        )
        .declaring(.source, for: "url")
        .declaring(.cacheFolder, for: "cache")
        .declaring(.cachePort, for: "serve")
        .with([.receivesDatagrams, .treeMember])
    }

    static func output(_ arguments: StageArguments) -> PortKinds { arguments.flag("give") ? .rtp : .none }

    static func source(_ arguments: StageArguments) throws(StageError) -> ReceiveSource {
        try ReceiveSource(tree: arguments.text("url"), arguments)
    }
}

@section("freshet_stages") @used
private let registration: StageRegistration = { register(ReceiveStage<TreeReceiveVariant>.self, in: $0) }
