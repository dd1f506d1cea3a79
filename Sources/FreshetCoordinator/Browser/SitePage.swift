internal import FreshetCore
package import FreshetWire

/// Where a page gets the stream, and if from the gateway, why.
package enum PageState: String, CaseIterable, Sendable {
    /// From another page.
    case peer
    /// From its site's own gateway.
    case local
    /// From this gateway, as the top of a tree or without a free slot.
    case gateway
    /// Its link to a parent is being opened.
    case connecting
    /// Its links do not open.
    case unreachable
    /// Its viewer has switched sharing off.
    case declined
    /// It was not loaded by HTTPS.
    case insecure
    /// Its browser lacks WebRTC or Ed25519.
    case unsupported
    /// The channel or the site has no `peers`.
    case disabled
    /// It takes no chunks.
    case paused
    /// It needs a copy of its own, and its site's uplink is full.
    case waiting
    /// It plays the recording.
    case replay
}

/// What a page watches.
package struct PageSelection: Equatable, Sendable {
    /// The name of the transcoding of its chunks; `nil` while it takes none.
    package var transcoding: String?
    /// The rendition that it has asked for.
    package var wanted = Rendition.source
    /// The rendition that its connection reads.
    package var current: Rendition?
    /// The bytes a second of that rendition's chunks.
    package var rate: Int?

    /// A page that takes no chunks.
    package init() {}
}

/// What a page has last asked of its feed.
package enum FeedRequest: String, Sendable {
    /// Chunks from a keyframe on.
    case start
    /// The chunks after those that it has.
    case continuation
    /// None, because its parent delivers.
    case parked
}

/// What a ``SiteNode`` knows of one page.
struct SitePage {
    let channel: Int
    let address: PeerAddress
    /// False where the channel or the site has no `peers`.
    let mayShare: Bool
    var share: PeerRequest.Share
    var heardAt: Instant
    var selection = PageSelection()
    var request = FeedRequest.start
    /// The rendition that it is to get.
    var rendition = Rendition.source
    /// Each join makes another page open a link.
    var joins = RateLimit(interval: .seconds(5), burst: 5)
    /// It has missed a report.
    var isSilent = false
    /// It is left out of the trees until it is heard again.
    var isAbsent = false
    /// When its present series of `starved` reports began, and its last one.
    var starvation: (start: Instant, last: Instant)?
    /// While it waits for the budget: when it may try peers again.
    var retryDeadline: Instant?

    /// Why it meets no other page; `nil` when it does.
    var obstacle: PageState? {
        switch share.mode {
        case .local: .local
        case _ where !mayShare: .disabled
        case .declined: .declined
        case .insecure: .insecure
        case .unsupported: .unsupported
        case .forward, .receive: selection.transcoding == nil || isChangingAlone ? .paused : nil
        }
    }

    /// The group that it belongs in; `nil` for none.
    var group: String? { obstacle == nil && !isAbsent ? group(on: rendition) : nil }

    /// Pages meet only if they get the same chunks, and have the same protocol on their links.
    func group(on rendition: Rendition) -> String {
        // Up to 15 bytes need no allocation.
        "\(channel)\(share.followsBudget ? "+" : "-")\(selection.transcoding ?? "")\(rendition)"
    }

    /// A page without the feature `budget` cannot follow a parent to another rendition.
    private var isChangingAlone: Bool { !share.followsBudget && selection.current ?? rendition != rendition }
}
