import Glibc

/// The files that a service's API may use: those in its folders, except the service's secrets.
package struct FileLimits: Sendable {
    /// Absolute paths without links, each ending in a slash.
    package let folders: [String]
    /// What messages call the folders.
    package var name = "the API's folders"
    /// The service's keys, tokens and configuration files. They need not exist.
    package var secrets: Set<String> = []
    /// Secrets that are first written beside their final path, with a dot and a suffix.
    package var stagedSecrets: Set<String> = []

    /// Limits without secrets.
    package init(folders: [String]) { self.folders = folders }

    /// True when `path` leads into one of the folders now.
    package func contains(_ path: String) -> Bool {
        guard FileLimits.isValid(path) else { return false }
        let real = RealPath.components(RealPath.of(path))
        return !real.contains(Array("..".utf8))
            && folders.contains { real.starts(with: RealPath.components($0)) }
    }

    /// True when `path` leads to a secret by any name or link, or would take the place of a missing one. A new file,
    /// unlike a folder, also does so in the place of one of the secret's folders.
    package func isSecret(_ path: String, isFolder: Bool) -> Bool {
        guard FileLimits.isValid(path) else { return false }
        let identity = stat.of(path).map(FileIdentity.init)
        let resolved = RealPath.of(path)
        if stagedSecrets.contains(where: { resolved.utf8.starts(with: (RealPath.of($0) + ".").utf8) }) {
            return true
        }
        let real = RealPath.components(resolved)
        return secrets.union(stagedSecrets).contains { secret in
            if let status = stat.of(secret) { return FileIdentity(status) == identity }
            let missing = RealPath.components(RealPath.of(secret))
            return real.starts(with: missing) || !isFolder && identity == nil && missing.starts(with: real)
        }
    }

    /// System calls would cut a path at a zero byte, and refuse a long one.
    private static func isValid(_ path: String) -> Bool {
        path.utf8.count < PATH_MAX && !path.utf8.contains(0)
    }
}
