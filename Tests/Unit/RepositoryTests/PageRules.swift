import Foundation
import TestSupport

/// What a page tells people to run or to read is there.
enum PageRules {
    static func findings(path: String, text: String, scripts: Set<String>) -> [Finding] {
        var found: [Finding] = []
        for (index, line) in text.split(separator: "\n", omittingEmptySubsequences: false).enumerated() {
            for piece in line.components(separatedBy: "scripts/").dropFirst() {
                let name = piece.prefix { $0.isLetter || $0.isNumber || $0 == "-" || $0 == "." || $0 == "_" }
                let script = "scripts/" + name.trimmingCharacters(in: CharacterSet(charactersIn: "."))
                if !name.isEmpty, !scripts.contains(script) {
                    found.append(Finding(path: path, line: index + 1, message: "there is no \(script)"))
                }
            }
            for piece in line.components(separatedBy: "](").dropFirst() {
                if let message = fault(ofLink: String(piece.prefix { $0 != ")" }), path: path, text: text) {
                    found.append(Finding(path: path, line: index + 1, message: message))
                }
            }
        }
        return found
    }

    /// The anchors of a page's headings, as GitHub makes them: lower case, without punctuation, hyphens for spaces,
    /// and `-1`, `-2` … after a repeated one. A `#` in a fenced block starts no heading.
    static func anchors(in text: String) -> Set<String> {
        var anchors: Set<String> = []
        var counts: [String: Int] = [:]
        var isFenced = false
        for line in text.split(separator: "\n") {
            if line.trimmed.hasPrefix("```") { isFenced.toggle() }
            let title = line.drop { $0 == "#" }
            guard !isFenced, line.hasPrefix("#"), title.hasPrefix(" ") else { continue }
            let anchor = title.trimmed.lowercased().filter {
                $0.isLetter || $0.isNumber || " -_".contains($0)
            }
            .replacingOccurrences(of: " ", with: "-")
            let count = counts[anchor, default: 0]
            counts[anchor] = count + 1
            anchors.insert(count == 0 ? anchor : "\(anchor)-\(count)")
        }
        return anchors
    }

    /// Why `link`, in the page `text` at `path`, is dead; `nil` if it is not, or if it leaves the repository.
    private static func fault(ofLink link: String, path: String, text: String) -> String? {
        if link.contains("://") || link.hasPrefix("mailto:") { return nil }
        let file = String(link.prefix { $0 != "#" })
        let anchor = String(link.dropFirst(file.count + 1))
        let target = path.split(separator: "/").dropLast().map { $0 + "/" }.joined() + file
        guard file.isEmpty || FileManager.default.fileExists(atPath: Repository.path(target)) else {
            return "there is no \(file)"
        }
        guard !anchor.isEmpty, file.isEmpty || file.hasSuffix(".md") else { return nil }
        let page = file.isEmpty ? text : (try? Repository.text(target)) ?? ""
        return anchors(in: page).contains(anchor) ? nil : "there is no heading for \(link)"
    }
}
