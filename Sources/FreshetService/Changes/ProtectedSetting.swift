import FreshetCore

/// How a setting of a channel keeps viewers or publishers out.
enum ProtectedSetting: Equatable {
    /// One of its values closes something.
    case flag
    /// Clients must know its value, or it hides a part of the recording from them.
    case secret
    /// It turns an output on.
    case output
    /// It names a file that protects these outputs.
    case keyFile(outputs: [String])

    /// The settings that mean the same for a channel that is a pipeline.
    static let ofPipelines: Set = ["access", "http", "publish-key", "srt-passphrase", "rewind-from"]

    /// The kind of `setting`; `nil` if it protects nothing.
    init?(_ setting: String) {
        switch setting {
        case "access", "http", "require-token": self = .flag
        case "publish-key", "srt-passphrase", "token", "rewind-from": self = .secret
        case "to", "tree", "name", "island", "serve", "announce", "peers", "record", "rewind": self = .output
        case "encrypt": self = .keyFile(outputs: ["to", "tree", "name"])
        case "token-file": self = .keyFile(outputs: ["tree", "name"])
        default: return nil
        }
    }

    /// True when `value` is the one by which the flag `setting` closes something.
    static func closes(_ setting: String, with value: JSON5Value) -> Bool {
        switch setting {
        case "access": value.scalarText == Access.token.rawValue
        case "http": value.flag == false
        case "require-token": value.flag == true
        default: false
        }
    }
}
