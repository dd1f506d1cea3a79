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

    /// A permit that has not been checked yet.
    init(_ tokens: [String], to resource: AccessResource, in directory: ChannelDirectory) {
        (self.tokens, self.resource, self.directory) = (tokens, resource, directory)
    }

    /// Why the client is refused now; `nil` while it is admitted. A refusal is final, and is counted once.
    ///
    /// While the rules stay the same, this takes no lock and allocates nothing.
    func check() -> AccessRefusal? {
        if let refusal { return refusal }
        let current = directory.accessVersion
        if version == current, expiry.map({ AccessPermit.now < $0 }) ?? true { return nil }
        version = current
        do { expiry = try directory.access.admit(tokens, to: resource, at: AccessPermit.now) } catch {
            refusal = error
            directory.refusals.add(error)
        }
        return refusal
    }

    private static var now: Int64 { WallTime.now.unixSeconds }
}
