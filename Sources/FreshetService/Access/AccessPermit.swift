import FreshetCore
import FreshetNet

/// One client's admission to a resource. It lasts until the token expires, or until new rules refuse the client.
final class AccessPermit {
    let resource: AccessResource
    private let tokens: [String]
    private let directory: ChannelDirectory
    /// The version of the rules that admitted the client.
    private var version: Int?
    private var expiry: Int64?
    private var refusal: AccessRefusal?
    /// The Unix second for which the tokens are checked, if that is not the present one.
    private let start: Int64?

    /// A permit that has not been checked yet. If it `outlastsTokens`, only new rules end it.
    init(
        _ tokens: [String], to resource: AccessResource, in directory: ChannelDirectory,
        outlastsTokens: Bool = false
    ) {
        start = outlastsTokens ? WallTime.now.unixSeconds : nil
        (self.tokens, self.resource, self.directory) = (tokens, resource, directory)
    }

    /// Why the client is refused now; `nil` while it is admitted. A refusal is final, and is counted once.
    ///
    /// While the rules stay the same, this takes no lock and allocates nothing.
    func check() -> AccessRefusal? {
        if let refusal { return refusal }
        let current = directory.accessVersion
        if version == current, expiry.map({ now < $0 }) ?? true { return nil }
        version = current
        do { expiry = try directory.access.admit(tokens, to: resource, at: now) } catch {
            refusal = error
            directory.refusals.add(error)
        }
        return refusal
    }

    private var now: Int64 { start ?? WallTime.now.unixSeconds }
}
