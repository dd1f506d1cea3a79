internal import FreshetCore
internal import FreshetOverlay

/// The parameters that say what a receiver does about congestion.
enum CongestionParameters {
    static let all = [
        StageParameter(
            "congestion", .choice(["auto", "off"]), default: "auto",
            "auto: on a link slower than the stream, limit retransmission, then use fallback or pause a tree"),
        StageParameter(
            "fallback", .text, default: "",
            "rtp://, rist:// or freshet:// URL of a stream with a lower bit rate, for a link that is too slow"
        ),
    ]

    static func mode(_ arguments: StageArguments) -> CongestionMonitor.Mode {
        arguments.text("congestion") == "off" ? .off : .on
    }
}
