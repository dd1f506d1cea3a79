import Foundation
import TestSupport
import Testing

/// The script that runs the commands of the README, each block in a network namespace.
struct ReadmeCheckTests {
    @Test(
        "The README check fails on a command that does not do its job",
        arguments: [
            ("```sh\nfreshet fails\n```", "ended with status 1"),
            ("```sh\nfreshet record show.mkv\n```", "left nothing in show.mkv"),
            ("```\nfreshet record\n```", "mark the block"),
            ("```text\nsource -> viewer\n```", "has no commands"),
            ("```text\nfreshet record\n```", "page.md:2: this command would not be run"),
            ("Run:\n\n    freshet record\n", "page.md:3: this command would not be run"),
            ("```zsh\nls\n```", "mark the block"),
            ("~~~sh\nfreshet fails\n~~~", "ended with status 1"),
            ("```sh\nfreshet record\n", "is not closed"),
            ("```sh\nfreshet top 'freshet://a/b?pin=…'\n```", "prints a pin"),
            ("```sh\nfreshet serve\n```\nOpen `http://127.0.0.1:8080/`.", "nothing is served at"),
            ("```sh\necho text > show.ts\n```", "left nothing in show.ts"),
            ("```sh\necho 200  # prints 401\n```", "does not print 401"),
            ("```sh\n# On 192.0.2.99\nfreshet watch\n```", "has no machine 192.0.2.99"),
            ("```sh\nsudo true\n```", "would change this machine"),
            ("```python\n# a.py\nexit(7)\n```\n```sh\npython3 a.py\n```", "ended with status 7"),
            ("<!-- not run: why -->\n```sh\nexit 3\n```\n```sh\nexit 4\n```", "error: page.md:5: `exit 4`"),
        ])
    func readme(page: String, complaint: String) async throws {
        let scratch = try Scratch()
        try page.write(toFile: scratch.file("page.md"), atomically: false, encoding: .utf8)
        let program = page.contains("fails") ? "/bin/false" : "/bin/true"
        let checked = try await run(
            Repository.path("Tests/System/Scripts/readme.py"), [program, scratch.file("page.md")])
        #expect(checked.status == 1 && checked.errors.contains(complaint), "\(checked)")
    }
}
