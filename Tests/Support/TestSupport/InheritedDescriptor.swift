import Foundation
import Testing

/// A copy of this process's descriptor of the file at `path`. The caller closes it.
///
/// A child process holds such a copy of every descriptor until it has executed its program.
public func inheritedDescriptor(of path: String) throws -> Int32 {
    var wanted = stat()
    try #require(stat(path, &wanted) == 0)
    let names = try FileManager.default.contentsOfDirectory(atPath: "/proc/self/fd")
    let name = names.first { name in
        var found = stat()
        guard stat("/proc/self/fd/\(name)", &found) == 0 else { return false }
        return found.st_dev == wanted.st_dev && found.st_ino == wanted.st_ino
    }
    let descriptor = try #require(name.flatMap { Int32($0) })
    return fcntl(descriptor, F_DUPFD_CLOEXEC, 0)
}
