internal import FreshetCore
internal import FreshetNet
internal import FreshetOverlay
internal import FreshetTrust

extension Authenticator.Configuration {
    /// What `signer=` and `max-age=` ask of the stream that comes by `urls`; `nil` without them.
    init?(_ urls: [StreamURL]) throws(StageError) {
        let signers = Set(urls.compactMap(\.signer))
        guard let signer = signers.first else { return nil }
        guard signers.count == 1 else { throw .usage("the paths of one stream have different signer= keys") }
        self.init(
            try SignerKey(signer), maximumAge: urls.compactMap(\.maximumAge).min() ?? Self.usualMaximumAge)
    }

    /// What `signer=` asks of a tree's stream; `nil` without it. The coordinator names the current stream, so clocks do
    /// not matter.
    init?(_ url: ControlURL) throws(StageError) {
        guard let signer = url.signer else { return nil }
        self.init(try SignerKey(signer), maximumAge: .zero)
    }
}
