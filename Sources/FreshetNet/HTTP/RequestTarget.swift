import FreshetCore

/// The parts of a request's target (RFC 9112 §3.2).
package struct RequestTarget: Sendable {
    /// The host and port of an absolute URL, which replace the `Host` header.
    package let authority: String?
    /// The path as it was sent.
    package let rawPath: String
    /// The path with its percent escapes and dot segments resolved, and without repeated slashes.
    package let path: String
    /// What stands behind the question mark, as it was sent.
    let rawQuery: String
    /// The parameters, percent escapes resolved. Of several with one name, the first counts. A `+` is no space.
    package private(set) var query: [String: String] = [:]

    /// Reads `text`; `nil` when its path has a zero byte.
    package init?(_ text: String) {
        let (resource, parameters) = text.cut(at: "#").before.cut(at: "?")
        var rawPath = resource
        if resource.utf8.first != UInt8(ascii: "/"), resource.utf8.contains(UInt8(ascii: ":")) {
            let (authority, rest) = String(resource.cut(at: ":").after.dropFirst(2)).cut(at: "/")
            self.authority = authority.split(separator: "@").last.map(String.init)
            rawPath = "/" + rest
        } else {
            authority = nil
        }
        self.rawPath = rawPath
        rawQuery = parameters
        path = RequestTarget.normalized(PercentText.lenient(rawPath[...]))
        if path.utf8.contains(0) { return nil }
        for parameter in parameters.utf8.split(separator: UInt8(ascii: "&")).reversed() {
            let (name, value) = String(Substring(parameter)).cut(at: "=")
            query[PercentText.lenient(name[...])] = PercentText.lenient(value[...])
        }
    }

    /// RFC 3986 §5.2.4.
    private static func normalized(_ path: String) -> String {
        var kept: [String] = []
        var isFolder = false
        for bytes in path.utf8.split(separator: UInt8(ascii: "/"), omittingEmptySubsequences: false) {
            let segment = String(Substring(bytes))
            isFolder = ["", ".", ".."].contains(segment)
            if segment == ".." { _ = kept.popLast() } else if !isFolder { kept.append(segment) }
        }
        return "/" + (kept + (isFolder ? [""] : [])).joined(separator: "/")
    }
}

extension String {
    /// The text before and after the first `mark`, which is ASCII. Without one, all is before it.
    fileprivate func cut(at mark: Unicode.Scalar) -> (before: String, after: String) {
        guard let index = utf8.firstIndex(of: UInt8(ascii: mark)) else { return (self, "") }
        return (String(Substring(utf8[..<index])), String(Substring(utf8[index...].dropFirst())))
    }
}
