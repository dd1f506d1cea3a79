import FreshetGateway
import FreshetMedia
import FreshetNet

/// What one client may see of a channel's past, while its tokens expire and the rules change.
final class RewindPermit {
    private let tokens: [String]
    private let name: String
    private let index: RewindIndex
    private let directory: ChannelDirectory
    private var known: (version: Int, view: RewindView, expiry: Int64)?
    private var signed: (hiddenBefore: Int64, tokens: SiteTokens?)?

    init(_ tokens: [String], to channel: ChannelStatus, in directory: ChannelDirectory) {
        self.tokens = tokens
        name = channel.definition.name
        index = channel.rewindIndex
        self.directory = directory
    }

    /// What it may see of the recording now; `nil` while the channel has no `rewind`.
    func offer() -> RewindOffer? {
        index.window > 0 ? RewindOffer(index, view: view, workers: directory.rewindWorkers) : nil
    }

    /// How far back it may reach in the live buffers. A channel that is opened withholds what has come before by itself.
    var liveLimit: LiveLimit { LiveLimit(times: [view.since(isOpen: true), index.hiddenBefore]) }

    /// What admits it at the gateway of its site, as far back as here.
    var siteTokens: SiteTokens? {
        let hiddenBefore = index.hiddenBefore
        if signed?.hiddenBefore != hiddenBefore {
            let now = WallTime.now.unixSeconds
            signed = (
                hiddenBefore,
                directory.access.siteTokens(for: tokens, of: name, hiddenBefore: hiddenBefore, at: now)
            )
        }
        return signed?.tokens
    }

    private var view: RewindView {
        let version = directory.accessVersion
        let now = WallTime.now.unixSeconds
        if let known, known.version == version, now < known.expiry { return known.view }
        let (view, expiry) = directory.access.rewindView(for: tokens, of: name, at: now)
        known = (version, view, expiry)
        return view
    }
}
