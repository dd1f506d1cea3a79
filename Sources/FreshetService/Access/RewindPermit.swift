import FreshetGateway
import FreshetMedia
import FreshetNet

/// What one client may see of a channel's recording, while its tokens expire and the rules change.
final class RewindPermit {
    private let tokens: [String]
    private let name: String
    private let index: RewindIndex
    private let directory: ChannelDirectory
    private var known: (version: Int, view: RewindView, expiry: Int64)?

    init(_ tokens: [String], to channel: ChannelStatus, in directory: ChannelDirectory) {
        self.tokens = tokens
        name = channel.definition.name
        index = channel.rewindIndex
        self.directory = directory
    }

    /// What it may see now; `nil` while the channel has no `rewind`.
    func offer() -> RewindOffer? {
        guard index.window > 0 else { return nil }
        let version = directory.accessVersion
        let now = WallTime.now.unixSeconds
        if known?.version != version || now >= known?.expiry ?? 0 {
            let (view, expiry) = directory.access.rewindView(for: tokens, of: name, at: now)
            known = (version, view, expiry)
        }
        return known.flatMap { RewindOffer(index, view: $0.view, workers: directory.rewindWorkers) }
    }
}
