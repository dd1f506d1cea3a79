import FreshetCore
// A handler's streams and sessions are declared there, so whoever imports this module gets that one too.
@_exported import FreshetHTTP
import Glibc

extension HTTPConnection.Settings {
    /// The defaults, with the date of the system's clock (RFC 9110 §5.6.7).
    init() {
        self.init {
            var seconds = time(nil)
            var parts = tm()
            var text = [CChar](repeating: 0, count: 40)
            gmtime_r(&seconds, &parts)
            strftime(&text, text.count, "%a, %d %b %Y %T GMT", &parts)
            return String(terminated: text)
        }
    }
}
