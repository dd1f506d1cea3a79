package import FreshetGateway

/// What the ``SRTServer`` needs to know of a service's channels. Any thread may ask.
package protocol SRTChannels: Sendable {
    /// True once the service admits nobody.
    var isStopping: Bool { get }
    /// The settings of the port now.
    var srtOptions: SRTOptions { get }

    /// The channel called `name` now; `nil` if there is none.
    func srtChannel(_ name: String) -> SRTChannel?
    /// The admission of a reader of `channel` who has `tokens`.
    func permit(forReaderOf channel: String, tokens: [String]) -> SRTPermit
    /// How far back that reader may reach.
    func limit(forReaderOf channel: String, tokens: [String]) -> LiveLimit
    /// Starts `channel` for a new reader, if it runs on demand.
    func demand(channel: String)
}

/// Returns why a reader is refused now, or `nil` while it is admitted.
package typealias SRTPermit = () -> String?

/// One channel, as its SRT callers find it.
package struct SRTChannel {
    let passphrase: String?
    /// Where its readers get the stream.
    let routes: StreamRoutes
    let servesReaders: Bool
    /// Its stream must not reach the network unencrypted.
    let isConfidential: Bool
    /// Why it has no stream, and will have none soon.
    let streamProblem: String?

    /// A channel; see the properties.
    package init(
        passphrase: String?, routes: StreamRoutes, servesReaders: Bool, isConfidential: Bool,
        streamProblem: String?
    ) {
        self.passphrase = passphrase
        self.routes = routes
        self.servesReaders = servesReaders
        self.isConfidential = isConfidential
        self.streamProblem = streamProblem
    }
}
