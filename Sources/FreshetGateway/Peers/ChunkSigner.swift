internal import FreshetCore
internal import FreshetTrust
internal import Synchronization

/// Signs the chunks of a channel while its pages forward them. The key is random, and lasts until it is renewed.
final class ChunkSigner: Sendable {
    private let state = Mutex<(key: KeyPair?, isOn: Bool)>((nil, false))

    private let renewals = Atomic(0)

    /// How often it has been renewed.
    var renewalCount: Int { renewals.load(ordering: .acquiring) }

    /// Forgets the key, so that the next start makes another.
    func renew() {
        state.withLock { $0.key = nil }
        renewals.add(1, ordering: .releasing)
    }

    /// The key to sign with; `nil` while chunks are not signed.
    var key: KeyPair? { state.withLock { $0.isOn ? $0.key : nil } }

    /// Signs from now on, and returns the public key.
    func start() throws(StageError) -> [UInt8] {
        let sodium = try Sodium()
        return state.withLock { state in
            let key = state.key ?? KeyPair(seed: sodium.randomBytes(KeyPair.keyByteCount), sodium)
            state = (key, true)
            return key.publicKey
        }
    }

    /// Signs no more.
    func stop() { state.withLock { $0.isOn = false } }
}
