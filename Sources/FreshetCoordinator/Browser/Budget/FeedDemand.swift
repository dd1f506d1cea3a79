package import FreshetCore

/// A page's need for a copy from the gateway.
struct FeedDemand {
    /// Why the page needs it.
    enum Reason {
        /// It is a root, or has no peers.
        case noParent
        /// Its link to a parent is slow to open.
        case slowLink
        /// It tries a link that will probably not open.
        case failingLink
        /// It has lost its parent, and is about to get another.
        case gap
        /// It has just come, and is about to get a parent.
        case start

        /// True when a peer will soon deliver the same chunks.
        var isBrief: Bool { self == .gap || self == .start }
    }

    let page: BrowserDirector.PageID
    var reason: Reason
    /// The pages that this copy serves.
    let viewerCount: Int
    /// The bytes a second of its rendition, for each number of steps that the site takes down.
    let rates: [Int]
    /// Those of the rendition that it reads, which changes only at a keyframe; `nil` until they are measured.
    let measuredRate: Int?

    /// True when it is a reason to step down and to probe.
    var isLasting: Bool { (reason == .noParent || reason == .failingLink) && measuredRate != nil }

    /// The bytes a second that it needs now.
    var presentRate: Int { max(1, measuredRate ?? rates[0]) }

    /// True for a page without peers that has asked for a lower rendition, which begins at the next keyframe.
    var isSteppingDown: Bool { viewerCount == 1 && rate(atStep: 0) * 10 < presentRate * 9 }

    func rate(atStep step: Int) -> Int { max(1, rates[min(step, rates.count - 1)]) }
}

/// What the gateway may send a page.
package struct FeedGrant: Equatable, Sendable {
    /// For a page to which no budget applies.
    package static let unlimited = FeedGrant()

    /// The greatest age of the next chunk. A page that would begin earlier waits for the next keyframe.
    package var ageLimit: Nanoseconds?
    /// No chunk follows once the connection has carried so many bytes of chunks and padding.
    package var byteLimit: Int?
}

/// How a site's uplink copes.
package enum UplinkState: String, Sendable {
    case open
    /// It has recently been full, so pages keep a longer buffer.
    case limited
    /// It is congested, or pages wait or have stepped down for it.
    case full
}
