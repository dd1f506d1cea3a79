internal import FreshetCore
internal import FreshetTrust
internal import Synchronization

/// Signs the chunks of a channel while its pages forward them. The key is random, and lasts as long as the signer.
final class ChunkSigner: Sendable {
    private let state = Mutex<(key: KeyPair?, isOn: Bool)>((nil, false))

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
