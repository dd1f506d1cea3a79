internal import CHTTP
internal import FreshetCore

/// The parsers that this module needs.
package enum HTTPLibraries {
    /// Loads them, which must precede any ``HTTPConnection``. Returns why that has failed.
    package static func load() -> String? {
        var message = [CChar](repeating: 0, count: 512)
        return chttp_load(&message, message.count) == 0 ? nil : String(terminated: message)
    }
}
