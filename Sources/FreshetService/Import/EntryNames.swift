import FreshetCore

/// Makes channel names of the titles in lists. A name depends on its title, and not on the URL, which may have a token
/// that changes, nor on the entry's position, unless titles are alike.
struct EntryNames {
    private static let longestSlug = 44
    /// The letters from U+00E0 to U+017F without their accents; `?` for the others.
    private static let unaccented = Array(
        ("aaaaaaaceeeeiiiidnooooo?ouuuuyty" + "aaaaaaccccccccddddeeeeeeeeeegggggggghhhhiiiiiiiiii??jjkkk"
            + "llllllllllnnnnnnnnnoooooooorrrrrrssssssssttttttuuuuuuuuuuuuwwyyyzzzzzzs").utf8)

    /// The title and group that each slug was first made for.
    private var owners: [String: String] = [:]
    /// How often each name has been given.
    private var counts = Dictionary(uniqueKeysWithValues: ChannelDefinition.reservedNames.map { ($0, 1) })

    /// A name that has not been given yet. No slug has `_`, so a suffix cannot take the name of another title.
    mutating func name(title: String, group: String) -> String {
        var name = EntryNames.slug(of: title)
        let identity = title + "\n" + group
        if owners[name, default: identity] == identity {
            owners[name] = identity
        } else {
            name += "_" + EntryNames.digest(of: identity)
        }
        let count = counts[name, default: 0] + 1
        counts[name] = count
        return count == 1 ? name : "\(name)_\(count)"
    }

    /// The words of `title` in lower-case ASCII, joined by hyphens. A digest stands for what that loses.
    private static func slug(of title: String) -> String {
        var (slug, isWhole, isInWord) = ([UInt8](), true, false)
        for scalar in title.lowercased().unicodeScalars where !(0x300...0x36F).contains(scalar.value) {
            let letters = spelling(of: scalar)
            if letters.isEmpty, scalar.properties.isAlphabetic { isWhole = false }
            if !letters.isEmpty, !isInWord || scalar == "+", !slug.isEmpty { slug.append(UInt8(ascii: "-")) }
            slug += letters
            isInWord = !letters.isEmpty && scalar != "+"
        }
        if isWhole, (1...longestSlug).contains(slug.count) { return String(decoding: slug, as: UTF8.self) }
        let words = String(decoding: slug.prefix(longestSlug - 8), as: UTF8.self).split(separator: "-")
        return (words + [digest(of: title)[...]]).joined(separator: "-")
    }

    private static func spelling(of scalar: Unicode.Scalar) -> [UInt8] {
        switch scalar {
        case "a"..."z", "0"..."9": [UInt8(ascii: scalar)]
        case "+": Array("plus".utf8)
        case "ß": Array("ss".utf8)
        case "à"..."ſ": [unaccented[Int(scalar.value) - 0xE0]].filter { $0 != UInt8(ascii: "?") }
        default: []
        }
    }

    /// Seven hexadecimal digits of FNV-1a. Names are in users' URLs, so this must never change.
    static func digest(of text: String) -> String {
        let hash = text.utf8.reduce(0x811C_9DC5 as UInt32) { ($0 ^ UInt32($1)) &* 0x0100_0193 }
        return String(String(hash >> 4 | 1 << 28, radix: 16).dropFirst())
    }
}
