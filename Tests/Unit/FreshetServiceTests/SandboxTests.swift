import Testing

@testable import FreshetService

@Suite struct SandboxTests {
    /// As systemd 252 mounts them for a unit with `ProtectSystem=strict`, `ProtectHome`, `PrivateTmp` and `PrivateDevices`.
    private let sandbox = Sandbox(
        mountInfo: """
            1 0 8:1 / / ro,relatime shared:1 - ext4 /dev/sda1 rw
            2 1 0:5 / /dev ro,nosuid,noexec - tmpfs tmpfs rw,mode=755
            3 1 0:9 /systemd/inaccessible/dir /home ro,nosuid - tmpfs tmpfs rw,mode=755
            4 1 8:1 /tmp/systemd-private-0a-freshet.service-x/tmp /tmp rw,relatime - ext4 /dev/sda1 rw
            5 1 8:1 /var/lib/freshet /var/lib/freshet rw,relatime - ext4 /dev/sda1 rw
            6 1 11:0 / /media/a\\040disc ro,relatime - iso9660 /dev/sr0 ro
            """, user: "freshet")

    @Test(arguments: [
        ("cannot write /srv/a.ts: Read-only file system", "ReadWritePaths"),
        ("cannot write '../a.ts': Read-only file system", "ReadWritePaths"),
        ("/etc/s.json5:1:9: cannot read /home: Permission denied", "ProtectHome"),
        ("cannot open '/tmp/a.ts': No such file or directory", "PrivateTmp"),
        ("/dev/video0: No such file or directory", "PrivateDevices"),
        ("cannot serve HTTP on 0.0.0.0 port 443: Permission denied", "CAP_NET_BIND_SERVICE"),
        ("cannot read /etc/ssl/key.pem: Permission denied", "User=freshet"),
        ("the start hook ended with status 1", "NoNewPrivileges"),
    ])
    func `an error of the sandbox names its setting`(message: String, setting: String) {
        let explained = sandbox.explained(message)
        #expect(explained.hasPrefix(message + "; ") && explained.contains(setting))
    }

    @Test(arguments: [
        "cannot write /media/a disc/a.ts: Read-only file system",
        "cannot open /tmpfiles/a.ts: No such file or directory",
        "cannot open http://192.0.2.1/tmp/a.ts: No such file or directory", "the source is lost",
    ])
    func `other errors stay as they are`(message: String) {
        #expect(sandbox.explained(message) == message)
    }

    @Test func `only what is kept in a private temporary folder gets a warning`() {
        #expect(sandbox.warning(aboutKeeping: "/tmp/shows/%H.ts")?.contains("PrivateTmp") == true)
        #expect(sandbox.warning(aboutKeeping: "/var/lib/freshet/a.ts") == nil)
    }
}
