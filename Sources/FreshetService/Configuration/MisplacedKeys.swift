import FreshetCore
import FreshetEngine
import FreshetNet

/// Finds keys that were typed into the wrong place, before an error quotes them.
enum MisplacedKeys {
    private static let shortestKey = 16

    /// Has messages mask the keys in the object `settings`.
    static func learn(in settings: JSON5Value) {
        for key in keys(in: settings) { SafeText.learn(secret: key) }
    }

    /// The words like keys at the end of a destination, or in place of a token's file, an access rule or a source.
    private static func keys(in settings: JSON5Value) -> [String] {
        (settings.members ?? []).flatMap { member -> [Substring] in
            let values = texts(of: member.value)
            switch member.name {
            case "token-file", "access": return values
            case "source":
                return values.filter { $0.hasPrefix("publish:") }.map { $0.trimmingPrefix("publish:") }
            case "to":
                return values.filter { !$0.hasPrefix("freshet:") }.compactMap {
                    $0.split { "/ ".contains($0) }.last
                }
            default: return []
            }
        }.filter(isLikeKey).map(String.init)
    }

    private static func texts(of value: JSON5Value) -> [Substring] {
        switch value.content {
        case .string(let text): [text[...]]
        case .array(let items): items.flatMap(texts)
        default: []
        }
    }

    private static func isLikeKey(_ word: Substring) -> Bool {
        word.count >= shortestKey && word.contains(where: \.isNumber)
            && word.allSatisfy { $0.isLetter || $0.isNumber || "-_".contains($0) }
    }
}
