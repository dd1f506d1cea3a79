import Foundation

/// All of a table in /proc. `String(contentsOfFile:)` stops at the first short read, after about 30 lines.
public func kernelTable(_ path: String) throws -> String {
    let file = try FileHandle(forReadingFrom: URL(fileURLWithPath: path))
    var bytes = Data()
    while let more = try file.read(upToCount: 65_536), !more.isEmpty { bytes += more }
    return String(decoding: bytes, as: UTF8.self)
}
