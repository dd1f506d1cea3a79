import FreshetNet
import Glibc
import TestSupport
import Testing

/// Giving a file to another user takes root.
@Suite struct KeyFileTests {
    private let scratch: Scratch
    private let certificate: ControlCertificate

    init() throws {
        scratch = try Scratch()
        certificate = try ControlCertificate.kept(in: scratch.file("state"))
        try #require(symlink("state", scratch.file("link")) == 0)
    }

    private func expectRefusal(_ reason: String) {
        let path = scratch.file("link/coordinator.pem")
        let kept = #expect(throws: ControlError.self) {
            try ControlCertificate.kept(in: scratch.file("link"))
        }
        let given = #expect(throws: ControlError.self) {
            try ControlCertificate(certificatePath: path, keyPath: path)
        }
        #expect(kept?.message.contains(reason) == true && given?.message.contains(reason) == true)
    }

    @Test func `the user's own link is followed`() throws {
        #expect(try ControlCertificate.kept(in: scratch.file("link")).pin == certificate.pin)
    }

    @Test(arguments: ["state/coordinator.pem", "state", "link"])
    func `another user's key, folder or link is refused, as root`(name: String) throws {
        try #require(lchown(scratch.file(name), 65534, 65534) == 0)
        expectRefusal("belongs to user 65534")
    }

    @Test(arguments: ["state/coordinator.pem", "state"])
    func `a key or folder that everybody may write to is refused`(name: String) throws {
        try #require(chmod(scratch.file(name), 0o777) == 0)
        expectRefusal("every user may write")
    }

    @Test(arguments: [("state", "link"), ("link", "link/below")])
    func `no key is created in another user's folder or through their link, as root`(
        foreign: String, folder: String
    )
        throws
    {
        try #require(unlink(scratch.file("state/coordinator.pem")) == 0)
        try #require(lchown(scratch.file(foreign), 65534, 65534) == 0)
        #expect(throws: ControlError.self) { try ControlCertificate.kept(in: scratch.file(folder)) }
        #expect(rmdir(scratch.file("state")) == 0)
    }
}
