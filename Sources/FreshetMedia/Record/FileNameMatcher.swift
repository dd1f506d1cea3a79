import Glibc

/// Recognises the paths of a ``FileNamePattern``, with or without a suffix such as `-2`.
final class FileNameMatcher {
    private let compiled = UnsafeMutablePointer<regex_t>.allocate(capacity: 1)
    private let isValid: Bool

    /// A matcher of whole paths by the extended regular `expression`.
    init(_ expression: String) {
        isValid = regcomp(compiled, "^\(expression)$", REG_EXTENDED | REG_NOSUB) == 0
    }

    deinit {
        if isValid { regfree(compiled) }
        compiled.deallocate()
    }

    func matches(_ path: String) -> Bool {
        guard isValid else { return false }
        if regexec(compiled, path, 0, nil, 0) == 0 { return true }
        let (stem, fileExtension) = FileNamePattern.split(path)
        guard let dash = stem.lastIndex(of: "-"), UInt(stem[dash...].dropFirst()) != nil else { return false }
        return regexec(compiled, stem[..<dash] + fileExtension, 0, nil, 0) == 0
    }
}
