extension URLParts {
    package static func isListener(_ url: String) -> Bool {
        url.contains("mode=listener") || url.contains("listen=1")
    }
}
