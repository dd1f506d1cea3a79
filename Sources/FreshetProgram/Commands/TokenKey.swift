import FreshetCore
import FreshetEngine
import FreshetMedia
import FreshetNet
import Glibc

/// Finds the folder with the self-made key of a coordinator or a service, for `freshet token`.
///
/// A shell seldom has a service's environment. The systemd unit sets `XDG_STATE_HOME` to the parent of its user's home,
/// so its key lies in the home itself.
enum TokenKey {
    private static let packagedFile = "/etc/freshet/service.json5"
    private static let packagedFolder = "/var/lib/freshet"

    /// The folder of a coordinator that is started in this environment, or else the unit's. Without a key in either it is
    /// the first, where one is then made.
    static func folder() -> String {
        let own = ControlCertificate.stateDirectory
        return choose(among: [own] + unitFolders, hint: "; for a service's key, give --service FILE") ?? own
    }

    /// The folder of the service with the file at `path`. Without a key it throws, unless it `mayMakeKey`: the folder is
    /// then the unit's if that exists, or else that of this environment.
    static func folder(ofService path: String, mayMakeKey: Bool) throws(PipelineError) -> String {
        let isPackaged = RealPath.of(path) == RealPath.of(packagedFile)
        let folders = (isPackaged ? [packagedFolder] : []) + unitFolders + [ControlCertificate.stateDirectory]
        let found = choose(among: folders, hint: "")
        guard found != nil || mayMakeKey else {
            throw PipelineError(
                .failure,
                "token: there is no key in \(list(folders)); start the service with a tree first, or give it "
                    + "access: \"token\", and run this as its user and with its XDG_STATE_HOME")
        }
        guard let folder = found ?? folders.first(where: { owner(of: $0) != nil }) else {
            return ControlCertificate.stateDirectory
        }
        if access(folder, X_OK) != 0 || owner(of: folder) != geteuid() {
            throw PipelineError(
                .failure,
                "token: the service's key in \(folder) is another user's; run this as the service's user")
        }
        return folder
    }

    /// What to say when a key is made in `folder`; `nil` when there is one.
    static func creationNotice(for folder: String) -> String? {
        if hasKey(folder) { return nil }
        return
            "there was no key in \(list([folder] + unitFolders)), so \(ControlCertificate.keptPath(in: folder)) "
            + "was made; only a coordinator that uses this file accepts the token"
    }

    /// What to say when a service's key is made in `folder`; `nil` when there is one.
    static func creationNotice(forService folder: String) -> String? {
        if hasKey(folder) { return nil }
        return
            "the service had no key yet, so \(ControlCertificate.keptPath(in: folder)) was made; "
            + "run the service as this user, and with that folder as its $XDG_STATE_HOME/freshet"
    }

    /// The home, if the unit would keep its key there and `XDG_STATE_HOME` names no other place.
    private static var unitFolders: [String] {
        guard getenv("XDG_STATE_HOME").map({ String(cString: $0) })?.hasPrefix("/") != true,
            let home = getenv("HOME").map({ String(cString: $0) }),
            home.split(separator: "/").last == "freshet"
        else { return [] }
        return [home]
    }

    /// The first of `folders` that has a key. Says which it is, unless it is the usual one and the only one.
    private static func choose(among folders: [String], hint: String) -> String? {
        let found = folders.filter(hasKey)
        guard let first = found.first else { return nil }
        let others = found.filter { RealPath.of($0) != RealPath.of(first) }
        if !others.isEmpty {
            Terminal.error("freshet: using the key in \(first), not the one in \(list(others))\(hint)")
        } else if first != folders[0], !hint.isEmpty {
            Terminal.error("freshet: there is no key in \(folders[0]); using the service's in \(first)")
        }
        return first
    }

    /// A folder that this user may not search can have one too.
    private static func hasKey(_ folder: String) -> Bool {
        access(ControlCertificate.keptPath(in: folder), F_OK) == 0 || errno == EACCES
    }

    private static func owner(of path: String) -> uid_t? {
        var status = stat()
        return stat(path, &status) == 0 ? status.st_uid : nil
    }

    private static func list(_ folders: [String]) -> String {
        folders.reduce(into: [String]()) { if !$0.contains($1) { $0.append($1) } }.joined(separator: " or ")
    }
}
