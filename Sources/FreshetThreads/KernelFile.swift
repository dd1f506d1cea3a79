import Glibc

/// The small files of /proc and /sys.
package enum KernelFile {
    /// The text of the file at `path`; empty if it cannot be read.
    package static func text(of path: String) -> String {
        let number = open(path, O_RDONLY | O_CLOEXEC)
        if number < 0 { return "" }
        defer { close(number) }
        var (bytes, piece) = ([UInt8](), [UInt8](repeating: 0, count: 4096))
        while case let count = read(number, &piece, 4096), count > 0 { bytes += piece[..<count] }
        return String(decoding: bytes, as: UTF8.self)
    }

    /// The entries of a folder such as `/proc/self/fd` whose names are numbers; none if it cannot be read.
    package static func numbers(in path: String) -> [Int32] {
        guard let folder = opendir(path) else { return [] }
        defer { closedir(folder) }
        var numbers: [Int32] = []
        while let entry = readdir(folder) {
            let name = UnsafeRawPointer(entry) + (MemoryLayout<dirent>.offset(of: \.d_name) ?? 0)
            if let number = Int32(String(cString: name.assumingMemoryBound(to: CChar.self))) {
                numbers.append(number)
            }
        }
        return numbers
    }
}
