import FreshetMedia
import FreshetNet
import Glibc

/// What a systemd unit keeps from the service. It names the unit's setting that has caused an error.
///
/// A unit cannot read its own settings, so they are inferred from its mounts. FFmpeg's and hooks' errors arrive as text,
/// so all errors are recognised by their text.
struct Sandbox: Sendable {
    private struct Mount {
        /// The folder of the file system that is mounted, and where.
        let root: Substring
        let point: String
        let isMemory: Bool
        /// This mount is read-only, and its file system is not.
        let isMadeReadOnly: Bool
        let isReadOnly: Bool

        /// Reads a line of `/proc/self/mountinfo`, as proc(5) describes it.
        init?(_ line: Substring) {
            let fields = line.split(separator: " ")
            guard fields.count >= 10, let last = fields.last else { return nil }
            root = fields[3]
            point = String(fields[4]).replacing("\\040", with: " ")
            isMemory = fields[fields.count - 3] == "tmpfs"
            isReadOnly = fields[5].hasPrefix("ro")
            isMadeReadOnly = isReadOnly && last.hasPrefix("rw")
        }

        var isPrivateTemporary: Bool { root.contains("/systemd-private-") }
    }

    private static let edit = "with systemctl edit, and restart"

    private let mounts: [Mount]
    private let user: String

    /// The sandbox that the text of `/proc/self/mountinfo` shows, for a service that runs as `user`.
    init(mountInfo: String, user: String) {
        mounts = mountInfo.split(separator: "\n").compactMap(Mount.init)
        self.user = user
    }

    /// That of this process; `nil` unless systemd has started it. A terminal's shell may have systemd's other variables.
    static var own: Sandbox? {
        guard let started = getenv("SYSTEMD_EXEC_PID"), pid_t(String(cString: started)) == getpid() else {
            return nil
        }
        let user = getenv("USER").map { String(cString: $0) } ?? "root"
        return Sandbox(mountInfo: KernelFile.text(of: "/proc/self/mountinfo"), user: user)
    }

    /// The last of the longest mount points that `text` begins with.
    private func mount(at text: Substring) -> Mount? {
        func contains(_ point: String) -> Bool {
            let next = text.dropFirst(point.count).first
            return text.hasPrefix(point) && (point == "/" || next.map("/:' ".contains) ?? true)
        }
        return mounts.reversed().filter { contains($0.point) }.max { $0.point.count < $1.point.count }
    }

    /// `message`, followed by the setting that causes its error, if there is one.
    func explained(_ message: String) -> String { cause(of: message).map { "\(message); \($0)" } ?? message }

    private func cause(of message: String) -> String? {
        func says(_ code: Int32) -> Bool { message.contains(String(cString: strerror(code))) }
        let isDenied = says(EACCES) || says(EPERM)
        if isDenied, ["cannot listen", "cannot serve HTTP", "cannot bind"].contains(where: message.contains) {
            return "for a port below 1024, the unit needs CAP_NET_BIND_SERVICE in CapabilityBoundingSet and "
                + "AmbientCapabilities, and then a restart"
        }
        // An earlier path is that of the service file.
        let pathStart = message.indices.last { index in
            message[index] == "/" && (message[..<index].last.map(" '".contains) ?? true)
        }
        let mount = pathStart.flatMap { self.mount(at: message[$0...]) }
        if says(EROFS), mount?.isMadeReadOnly ?? mounts.contains(where: \.isMadeReadOnly) {
            return
                "the unit allows writing only in its ReadWritePaths, so add the folder there \(Sandbox.edit)"
        }
        guard isDenied || says(ENOENT) else { return programCause(of: message) }
        guard let mount else { return isDenied ? "the unit runs as User=\(user)" : nil }
        if mount.isPrivateTemporary {
            return "the unit has its own \(mount.point) (PrivateTmp), so use another folder"
        }
        if mount.point == "/dev", mount.isMemory, mount.isReadOnly {
            return "the unit hides devices, so set PrivateDevices=no \(Sandbox.edit)"
        }
        if mount.root.contains("/inaccessible") {
            let setting =
                ["/home", "/root", "/run/user"].contains(mount.point) ? "ProtectHome" : "InaccessiblePaths"
            return "the unit hides \(mount.point) (\(setting))"
        }
        return isDenied
            ? "the unit runs as User=\(user), who needs access to it and to each folder above it" : nil
    }

    /// Only the program's own output can tell whether the sandbox is the cause.
    private func programCause(of message: String) -> String? {
        let hasFailed = ["hook ended with", "exited with status", "killed by signal"].contains(
            where: message.contains)
        guard hasFailed, mounts.contains(where: \.isMadeReadOnly) else { return nil }
        return
            "the unit's User, PrivateTmp, ReadWritePaths, NoNewPrivileges and MemoryDenyWriteExecute also apply to it"
    }

    /// A warning if what is written at `path` is deleted when the service stops.
    func warning(aboutKeeping path: String) -> String? {
        guard mounts.contains(where: \.isPrivateTemporary), let mount = mount(at: RealPath.of(path)[...]),
            mount.isPrivateTemporary
        else { return nil }
        return
            "\(path) is in the unit's own \(mount.point) (PrivateTmp), which other programs cannot see and which is "
            + "deleted when the service stops; use another folder"
    }
}
