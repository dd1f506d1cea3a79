import Foundation

/// The files of `freshet keys`, in a folder of their own.
public struct StreamKeys: Sendable {
    /// `signer=…`, as printed.
    public let signer: String
    /// The folder.
    public let scratch: Scratch

    /// The signing key's file.
    public var key: String { scratch.file("show.key") }
    /// The secret's file.
    public var secret: String { scratch.file("show.secret") }

    /// Makes new keys.
    public init() async throws {
        scratch = try Scratch()
        let made = try await Freshet.run("keys", scratch.file("show"))
        guard made.status == 0 else { throw TimedOut("keys: \(made)") }
        signer = made.output.trimmingCharacters(in: .newlines)
    }
}
