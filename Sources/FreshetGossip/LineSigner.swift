/// Signs a member's lines and checks those of others. The engine supplies Ed25519.
package protocol LineSigner {
    /// The member's public key, 32 bytes.
    var publicKey: [UInt8] { get }
    /// The member's signature of `message`, 64 bytes.
    func sign(_ message: [UInt8]) -> [UInt8]
    /// True when `signature` is that of `message` under `key`.
    func verify(_ signature: [UInt8], of message: [UInt8], by key: [UInt8]) -> Bool
}
