package import FreshetCore

/// What a receiver fetches from peers' caches.
package struct FetchPlan {
    /// How the live stream comes.
    package enum Transport: String, CaseIterable {
        /// By the tree, and from a holder while the tree delivers nothing.
        case auto
        case udp, tcp
    }

    /// How long a viewer that does not heal waits for a gap that no holder fills, beyond the latency.
    private static let gapTimeout = Nanoseconds.seconds(3)

    /// Where to begin; `nil`: live.
    package var from: StreamFetcher.Start?
    /// How long a gap is waited for; `nil` for a receiver that does not heal.
    package var healTimeout: Nanoseconds?
    /// How the live stream comes.
    package var transport = Transport.udp
    /// Packets of the past are given at the stream's own pace.
    package var isPaced = false
    /// How long the tree's retransmission is given for a packet.
    package var latency = Nanoseconds.milliseconds(200)

    /// Nothing is fetched.
    package init() {}

    /// How long a gap is waited for.
    var gapTimeout: Nanoseconds { healTimeout ?? FetchPlan.gapTimeout + latency }

    /// Packets of the tree and of caches are put together all the time.
    package var mergesTree: Bool { from != nil || healTimeout != nil }
}
