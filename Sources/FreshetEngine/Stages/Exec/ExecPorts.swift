internal import FreshetCore

/// What an external program is declared to read and write.
enum ExecPorts {
    static let takesParameter = StageParameter(
        "takes", .choice(["any", "ts", "rtp"]), default: "any",
        "what the program reads; with any, RTP packets cause a warning"
    ).narrowingInput(to: ["ts": [.transportStream, .bytes], "rtp": .rtp])
    static let givesParameter = StageParameter(
        "gives", .choice(["ts", "bytes"]), default: "",
        "what the program writes (default: ts; with takes=rtp, bytes)")
    /// What is said when RTP reaches a program that is not declared to read it.
    static let rtpWarning =
        "the program gets RTP packets with their headers; put reorder ! depacketize before it, "
        + "unless it reads RTP (takes=rtp)"

    /// The output port of a stage with `arguments`.
    static func output(_ arguments: StageArguments) -> PortKinds {
        let takesRTP = arguments.has("takes") && arguments.text("takes") == "rtp"
        let givesStream = arguments.has("gives") ? arguments.text("gives") == "ts" : !takesRTP
        return givesStream ? [.transportStream, .bytes] : .bytes
    }

    /// The warning for an exec stage that may get RTP and does not declare it.
    static func warnings(_ arguments: StageArguments, input: PortKinds) -> [String] {
        input.contains(.rtp) && arguments.text("takes") == "any"
            ? ["\(arguments.descriptor.name): \(rtpWarning)"] : []
    }
}
