import FreshetCore

/// Chooses how an RTSP server sends its packets: by TCP where it can, because UDP loses some.
enum RTSPTransport {
    /// FFmpeg's words when a server has refused a request with a general status, answered with another transport, or
    /// closed the connection. A wrong password is not among them: a camera may lock the account after a few tries.
    private static let refusals = [
        "Server returned 400", "Server returned 4XX", "Server returned 5XX", "Invalid data found",
        "End of file",
    ]

    /// Calls `open` with FFmpeg's options for TCP, and again for UDP if the server refuses. FFmpeg itself changes to UDP
    /// only after status 461, which many cameras do not use. A transport in the user's `settings` is kept.
    static func open(
        settings: NamedValues, _ open: (NamedValues) throws(StageError) -> OpenedInput
    ) throws(StageError) -> OpenedInput {
        if settings.value("rtsp_transport") != nil { return try open([]) }
        let flags = settings.value("rtsp_flags") ?? ""
        let sign = flags.isEmpty || flags.hasPrefix("+") || flags.hasPrefix("-") ? "" : "+"
        do throws(StageError) { return try open([("rtsp_flags", "prefer_tcp" + sign + flags)]) } catch {
            guard refusals.contains(where: { error.message.contains($0) }), !MediaInterrupt.isRequested else {
                throw error
            }
            return try open([])
        }
    }
}
