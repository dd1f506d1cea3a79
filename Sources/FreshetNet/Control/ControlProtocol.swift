import FreshetCore

/// What the WebSockets of a coordinator or of a cache carry.
enum ControlProtocol: String {
    case control = "freshet.v1"
    /// A holder's message that starts with a zero byte is binary.
    case feed = "freshet.feed.v1"

    /// The kernel ends a connection whose peer has not answered for 40 seconds, and bounds what it buffers for one. A fixed
    /// buffer would cap a feed's rate on a long path.
    var socketOptions: [TCPOption] {
        [
            .keepAlive(idle: 20, interval: 5, count: 4), .userTimeout(seconds: 40),
            self == .feed ? .unsentLimit(64 << 10) : .sendBuffer(128 << 10),
        ]
    }

    /// How long close frames may take when a thread is to end.
    static let closeTimeout = Nanoseconds.milliseconds(500)

    /// The settings of both roles, for messages of up to `messageByteLimit` bytes.
    static func settings(messageByteLimit: Int) -> HTTPConnection.Settings {
        var settings = HTTPConnection.Settings()
        settings.requestTimeout = .seconds(10)
        settings.messageByteLimit = messageByteLimit
        return settings
    }
}
