/// What a client publishes to: `NAME/KEY`, wherever it has split that into an application and a stream name.
package struct RTMPPath: Equatable, Sendable {
    /// All segments but the last, or the only one.
    package let name: String
    /// The last of two or more segments; otherwise empty.
    package let key: String

    /// The path of `parts` in turn, each without its query.
    package init(_ parts: String...) {
        var segments = parts.flatMap {
            $0.utf8.prefix { $0 != UInt8(ascii: "?") }.split(separator: UInt8(ascii: "/"))
        }
        .map { String(decoding: $0, as: UTF8.self) }
        key = segments.count > 1 ? segments.removeLast() : ""
        name = segments.joined(separator: "/")
    }

    /// The first of its readings that `exists`: many encoders insist on the application `live`.
    ///
    /// Of an unknown name only the first segment is returned, because a later one may be a key.
    package func name(where exists: (String) -> Bool) -> String {
        if exists(name) { return name }
        if name.hasPrefix("live/"), exists(String(name.dropFirst(5))) { return String(name.dropFirst(5)) }
        return name.contains("/") ? name.prefix { $0 != "/" } + "/***" : name
    }
}
