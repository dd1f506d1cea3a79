import Foundation

/// All of a table in /proc. `String(contentsOfFile:)` stops at the first short read, after about 30 lines.
public func kernelTable(_ path: String) throws -> String {
    let file = try FileHandle(forReadingFrom: URL(fileURLWithPath: path))
    var bytes = Data()
    while let more = try file.read(upToCount: 65_536), !more.isEmpty { bytes += more }
    return String(decoding: bytes, as: UTF8.self)
}

/// The UDP and TCP ports that were in use when a test first needed a port.
///
/// They come from the kernel's tables. After a trial bind, a child that another test is starting could hold the socket.
public let portsOfOtherPrograms: Set<Int> = {
    let tables = ["udp", "udp6", "tcp", "tcp6"].compactMap { try? kernelTable("/proc/net/\($0)") }
    let lines = tables.flatMap { $0.split(separator: "\n") }
    // The second field is the local address, which ends in four hexadecimal digits of the port.
    return Set(lines.compactMap { Int($0.split(separator: " ")[1].suffix(4), radix: 16) })
}()
