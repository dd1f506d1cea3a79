package import FreshetCore
package import FreshetWire

/// What a ``Receiver`` does.
package struct ReceiverConfiguration {
    /// One stream that the receiver may take.
    package struct Stream {
        /// The name and token that a tree's directory is shown; `nil` for a stream without a tree.
        package var access: JoinMessage?
        /// Verifies what is fetched of a signed stream.
        package var authentication: Authenticator.Configuration?
        /// The receiver ends after so long without a packet; zero: never.
        package var timeout = Nanoseconds.zero

        /// A stream without a tree or a timeout.
        package init() {}

        /// It comes by a tree, which can be left and joined again.
        var isTree: Bool { access != nil }
    }

    /// The stream, and perhaps its fallback.
    package var streams: [Stream]
    /// At the end of a stream it waits for the next.
    package var stays = false
    /// A timeout after the first packet is a failure, and not the stream's end.
    package var failsOnSilence = false
    /// Which rendition of the first stream it takes.
    package private(set) var quality = Quality.fixed(.source)
    /// False for a relay that gives no packets out.
    package var gives = true
    /// What it fetches.
    package var fetch = FetchPlan()
    /// What it stores and serves.
    package var cache = CacheMember.Configuration()

    /// A receiver that only takes `streams`.
    package init(streams: [Stream]) { self.streams = streams }

    /// Sets the ``quality``. Caches hold the source's stream, so with `auto` their members keep that.
    package mutating func choose(_ quality: Quality) throws(StageError) {
        guard isCacheMember else { return self.quality = quality }
        if case .fixed(let rendition) = quality, rendition != .source {
            throw .usage(
                "the peer cache holds only the source's stream, so it cannot be used with quality \(rendition)"
            )
        }
    }

    /// Its packets go somewhere: to the output or to its cache.
    var takesPackets: Bool { gives || cache.isStoring }

    /// It follows a holder while the tree delivers nothing.
    var followsOnOutage: Bool { fetch.transport == .auto && takesPackets }

    /// It takes part in the peer cache all the time. Others connect to the directory only while they need it.
    var isCacheMember: Bool { cache.isStoring || fetch.mergesTree || fetch.transport == .tcp }
}
