import Foundation

/// The number of bytes in the file at `path`; 0 when there is no such file.
public func fileSize(_ path: String) -> Int {
    let attributes = try? FileManager.default.attributesOfItem(atPath: path)
    return (attributes?[.size] as? NSNumber)?.intValue ?? 0
}
