import FreshetThreads
import Glibc

/// A name in the abstract namespace of Unix sockets, which every user of this network namespace can see.
///
/// Its socket takes no connections. The name needs no disk, and ends with this object or with the process.
package final class AbstractName {
    private let descriptor: Int32

    /// Takes `name`, which has no spaces; `nil` if that is too long or taken, or if the system does not allow it.
    package init?(_ name: String) {
        let bytes = [0] + Array(name.utf8)
        var address = sockaddr_un()
        guard bytes.count <= MemoryLayout.size(ofValue: address.sun_path) else { return nil }
        address.sun_family = sa_family_t(AF_UNIX)
        withUnsafeMutableBytes(of: &address.sun_path) { $0.copyBytes(from: bytes) }
        let length = socklen_t(MemoryLayout<sa_family_t>.size + bytes.count)
        let descriptor = socket(AF_UNIX, Int32(SOCK_STREAM.rawValue | SOCK_CLOEXEC.rawValue), 0)
        guard descriptor >= 0 else { return nil }
        self.descriptor = descriptor
        let status = withUnsafePointer(to: address) { pointer in
            pointer.withMemoryRebound(to: sockaddr.self, capacity: 1) { bind(descriptor, $0, length) }
        }
        if status != 0 { return nil }
    }

    deinit { close(descriptor) }

    /// The rest of the first name that begins with `prefix`.
    package static func find(after prefix: String) -> Substring? {
        let fields = KernelFile.text(of: "/proc/net/unix").split(whereSeparator: \.isWhitespace)
        return fields.first { $0.hasPrefix("@" + prefix) }?.dropFirst(prefix.count + 1)
    }
}
