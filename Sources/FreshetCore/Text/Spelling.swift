/// Finds the word that was probably meant, for "did you mean".
package enum Spelling {
    /// The word of `words` that is fewest edits away from `word`, ignoring letter case; `nil` when none is close.
    package static func nearest(to word: String, among words: [String]) -> String? {
        let letters = Array(word.lowercased())
        let limit = letters.count <= 3 ? 1 : max(2, letters.count / 3)
        guard letters.count <= longestWord else { return nil }
        var best: (word: String, distance: Int)?
        for candidate in words where abs(candidate.count - letters.count) <= limit {
            let distance = editDistance(letters, Array(candidate))
            if distance < best?.distance ?? limit + 1 { best = (candidate, distance) }
        }
        return best?.word
    }

    /// Longer words get no suggestion: comparing two words takes the product of their lengths.
    private static let longestWord = 64

    /// Insertions, deletions, substitutions and swaps of neighbours (optimal string alignment).
    private static func editDistance(_ a: [Character], _ b: [Character]) -> Int {
        var older: [Int] = []
        var previous = Array(0...b.count)
        for i in a.indices {
            var row = [i + 1]
            for j in b.indices {
                var cost = min(previous[j + 1] + 1, row[j] + 1, previous[j] + (a[i] == b[j] ? 0 : 1))
                if i > 0, j > 0, a[i] == b[j - 1], a[i - 1] == b[j] { cost = min(cost, older[j - 1] + 1) }
                row.append(cost)
            }
            (older, previous) = (previous, row)
        }
        return previous[b.count]
    }
}
