/// What a stage is for. A channel's supervision and the protection of encrypted streams go by it.
public enum StageRole: Sendable {
    /// It brings a stream into the pipeline.
    case source
    /// It changes or inspects the stream, and sends it nowhere.
    case filter
    /// It sends the stream to other hosts. It is refused a decrypted stream unless the user has given `plain`.
    case networkOutput
    /// It keeps the stream on this host, as in a file, and so may have a decrypted stream.
    case localOutput

    /// True for both kinds of output. In a channel, an output fails and restarts alone, and has its own metrics.
    public var isOutput: Bool { self == .networkOutput || self == .localOutput }
}

extension StageParameter {
    /// What the engine needs to know of a parameter. See ``StageParameter/declaring(_:)``.
    public struct Traits: OptionSet, Sendable {
        /// The traits as bits.
        public let rawValue: UInt16
        /// The traits whose bits are set in `rawValue`.
        public init(rawValue: UInt16) { self.rawValue = rawValue }

        /// A URL or path that the stage reads the stream from. `freshet check` warns of a missing file and of a loop.
        public static let source = Traits(rawValue: 1 << 0)
        /// A URL, address or path that the stage sends the stream to. The API and messages show it as the output's target.
        public static let destination = Traits(rawValue: 1 << 1)
        /// `ADDRESS:PORT`, a URL or a port number at which the stage listens by TCP. `freshet check` warns of a clash.
        public static let tcpPort = Traits(rawValue: 1 << 2)
        /// The same for UDP.
        public static let udpPort = Traits(rawValue: 1 << 3)
        /// A password or key. Logs, messages and the API show `***` in its place.
        public static let secret = Traits(rawValue: 1 << 4)
        /// The path of a file with a secret. The API cannot read it, and a reload restarts the stage if it has changed.
        public static let secretFile = Traits(rawValue: 1 << 5)
        /// A reload gives a new value to the running stage, by ``StageContext/takeChangedArguments()``, and restarts
        /// nothing. A destination or a port always needs a restart.
        public static let changeable = Traits(rawValue: 1 << 6)

        /// A channel derives it from the outputs that it has, and changes it when they change.
        package static let followsOutputs = Traits(rawValue: 1 << 8)
        /// The folder of a peer cache.
        package static let cacheFolder = Traits(rawValue: 1 << 9)
        /// The TCP port of a peer cache, which checks its clients' tokens.
        package static let cachePort = Traits(rawValue: 1 << 10)
        /// HTTP headers, of whose values any word may be a credential.
        package static let headers = Traits(rawValue: 1 << 11)
        /// The path of a signing key from `freshet keys`.
        package static let signingKeyFile = Traits(rawValue: 1 << 12)
        /// The path of a stream's secret from `freshet keys`.
        package static let streamSecretFile = Traits(rawValue: 1 << 13)
        /// The path of an access token.
        package static let tokenFile = Traits(rawValue: 1 << 14)
        /// An age or a size beyond which stored media is deleted. It needs a unit.
        package static let retentionLimit = Traits(rawValue: 1 << 15)

        /// All kinds of files with secrets.
        package static let anySecretFile: Traits = [
            .secretFile, .signingKeyFile, .streamSecretFile, .tokenFile,
        ]
    }
}
