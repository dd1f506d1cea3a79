import Glibc

/// Resolves symbolic links, also in the path of a file that does not exist yet.
package enum RealPath {
    /// The absolute form of `path` without links. A `..` after a missing folder stays in it.
    package static func of(_ path: String, linksLeft: Int = 40) -> String {
        if let real = realpath(path, nil) {
            defer { free(real) }
            return String(cString: real)
        }
        let folder = Folder.containing(path)
        if folder == path { return path }
        var target = [UInt8](repeating: 0, count: Int(PATH_MAX))
        let count = readlink(path, &target, target.count)
        if count > 0, linksLeft > 0 {
            let link = String(decoding: target[..<count], as: UTF8.self)
            return of(target[0] == slash ? link : folder + "/" + link, linksLeft: linksLeft - 1)
        }
        let name = String(decoding: path.utf8.reversed().prefix { $0 != slash }.reversed(), as: UTF8.self)
        let parent = of(folder, linksLeft: linksLeft)
        if name.isEmpty || name == "." { return parent }
        return (parent == "/" ? "" : parent) + "/" + name
    }

    /// The names of the folders and the file in `path`. They are bytes, since Swift equates texts that Linux does not.
    static func components(_ path: String) -> [[UInt8]] { path.utf8.split(separator: slash).map(Array.init) }

    private static let slash = UInt8(ascii: "/")
}
