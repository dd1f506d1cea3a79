internal import CHTTP

/// The parsers that this module needs.
package enum HTTPLibraries {
    /// Loads them, which must precede any ``HTTPConnection``. Returns why that has failed.
    package static func load() -> String? {
        var message = [CChar](repeating: 0, count: 512)
        return chttp_load(&message, message.count) == 0 ? nil : String(terminated: message)
    }
}

extension String {
    /// The text that a C function has put in `buffer`.
    package init(terminated buffer: [CChar]) {
        self.init(decoding: buffer.prefix { $0 != 0 }.map { UInt8(bitPattern: $0) }, as: UTF8.self)
    }
}
