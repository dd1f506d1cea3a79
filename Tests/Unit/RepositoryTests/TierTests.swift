import Foundation
import TestSupport
import Testing

/// Every test belongs to a tier of `scripts/test`, and `--since` selects what a change needs.
struct TierTests {
    /// The steps and, indented, the suites that `scripts/test` with `words` would run.
    private func plan(_ words: String..., in root: String = Repository.root.path) async throws -> (
        steps: [String], suites: [String]
    ) {
        let listed = try await run(root + "/scripts/test", ["--list"] + words)
        try #require(listed.status == 0, "\(listed)")
        let lines = listed.output.split(separator: "\n").map(String.init)
        return (lines.filter { !$0.hasPrefix(" ") }, lines.filter { $0.hasPrefix(" ") }.map(\.trimmed))
    }

    /// The lines of a table of Tests/System, as words.
    private func table(_ name: String) throws -> [[String]] {
        try Repository.text("Tests/System/\(name).txt").split(separator: "\n").filter { !$0.hasPrefix("#") }
            .map { $0.split(separator: " ").map(String.init) }
    }

    /// The text of each file with system tests, by MODULE.SUITE. A file holds one suite, of its own name.
    private func systemSuites() throws -> [String: String] {
        var suites: [String: String] = [:]
        for path in Repository.files(below: "Tests/System", named: ".swift") {
            let text = try Repository.text(path)
            guard text.contains("@Test") else { continue }
            let name = URL(fileURLWithPath: path).deletingPathExtension().lastPathComponent
            var type = ""
            for line in text.split(separator: "\n") {
                let words = line.split { !$0.isLetter && !$0.isNumber }
                if line.first?.isWhitespace == false {
                    let keyword = words.firstIndex { ["struct", "class", "enum", "extension"].contains($0) }
                    type = keyword.flatMap { words.dropFirst($0 + 1).first }.map(String.init) ?? ""
                }
                if line.contains("@Test") { #expect(type == name, "\(path) has a test outside \(name)") }
            }
            suites["\(path.split(separator: "/")[2]).\(name)"] = text
        }
        return suites
    }

    @Test func `the system tier runs every suite of the system tests once`() async throws {
        let suites = try systemSuites().keys.sorted()
        #expect(suites.count > 50)
        #expect(try await plan("--system").suites.sorted() == suites)
    }

    @Test func `a suite with timing checks does not run beside the sweeps`() throws {
        let suites = try systemSuites()
        for row in try table("suites") {
            #expect(["untimed", "timed", "peers", "trees", "services", "alone"].contains(row[1]), "\(row)")
            #expect(row.count > 2, "\(row[0]) has no topic")
            if suites[row[0]]?.contains("rerunAfterStall") == true {
                #expect(row[1] != "untimed", "\(row[0])")
            }
        }
    }

    @Test func `the core names only suites that exist`() async throws {
        let suites = try systemSuites().keys
        let filters = try await plan("--core").suites.joined(separator: "|")
        let names = filters.matches(of: /(\w+)\\\.\(?([\w|]+?)\)?Tests\//).flatMap { match in
            match.2.split(separator: "|").map { "\(match.1).\($0)Tests" }
        }
        #expect(names.count >= 6)
        for name in names { #expect(suites.contains(name), "\(name)") }
    }

    @Test func `every folder of unit tests is a target`() throws {
        let manifest = try Repository.text("Package.swift").filter { !$0.isWhitespace }
        for folder in try FileManager.default.contentsOfDirectory(atPath: Repository.path("Tests/Unit")) {
            #expect(manifest.contains("unit(\"\(folder)\""), "\(folder)")
        }
    }

    @Test func `every step is in a tier, and the workflows run every tier`() async throws {
        let defined = try Repository.text("scripts/test-steps.sh").matches(of: /\nstep-([a-z-]+)\(\)/)
        let nightly = ["releases", "bench", "fresh-seeds"]
        let tiers = try await plan().steps + plan("--core").steps + plan("--system").steps + nightly
        #expect(Set(defined.map { String($0.1) }).subtracting(["suites"]) == Set(tiers))
        let gate = try Repository.text(".ci/run")
        #expect(gate.contains("\nscripts/test ||") && gate.contains("\nscripts/test --core ||"))
        let workflow = try Repository.text(".github/workflows/system.yml")
        for part in ["schedule:", "scripts/test --system"] + nightly.map({ "scripts/test \($0)" }) {
            #expect(workflow.contains(part))
        }
        #expect(try Repository.text(".github/workflows/release.yml").contains("workflows/system.yml"))
        #expect(try Repository.text(".github/workflows/test.yml").contains("run: .ci/run"))
    }

    @Test func `the table of changes names only steps, suites and topics that exist`() async throws {
        let topics = Set(try table("suites").flatMap { $0.dropFirst(2) }.map { "@" + $0 })
        let needs = Set(try table("changes").flatMap { $0.dropFirst() })
        #expect(needs.filter { $0.hasPrefix("@") } == topics)
        let names = needs.subtracting(topics).subtracting(["everything"])
        let listed = try await run(Repository.path("scripts/test"), ["--list"] + names)
        #expect(listed.status == 0, "\(listed)")
    }

    /// The steps and suites for new files with `text`, in a repository that has only the scripts and the tables.
    private func plan(forNew paths: [String], text: String = "") async throws -> Set<String> {
        let scratch = try Scratch()
        let script = """
            cd "$0" && cp -R --parents scripts Tests/System/*.txt "$1" && cd "$1" && git init -q && git add . &&
            git -c user.name=test -c user.email=test@localhost -c commit.gpgsign=false commit -qm base &&
            text=$2 && shift 2 && for path; do mkdir -p "$(dirname "$path")" && echo "$text" >"$path"; done
            """
        let made = try await run("sh", ["-c", script, Repository.root.path, scratch.path, text] + paths)
        try #require(made.status == 0, "\(made)")
        let (steps, suites) = try await plan("--since", "HEAD", in: scratch.path)
        return Set(steps + suites)
    }

    @Test func `a change selects what it needs and no more`() async throws {
        #expect(try await plan(forNew: []).isEmpty)
        #expect(try await plan(forNew: ["docs/internals/a page.md"]) == ["repository"])
        #expect(
            try await plan(forNew: ["Tests/System/NetworkTests/Tree/TreeTests.swift", "docs/guides/a.md"])
                == ["format", "repository", "readme", "systemd", "suites", "NetworkTests.TreeTests"])
        let overlay = try await plan(forNew: ["Sources/FreshetOverlay/A.swift"])
        #expect(overlay.isSuperset(of: ["unit", "unit-full", "sweep", "InteropTests.RISTTests"]))
        #expect(overlay.isDisjoint(with: ["races", "media", "InteropTests.ViewerPageTests"]))
        let locked = try await plan(forNew: ["Sources/FreshetMedia/A.swift"], text: "let a = Mutex(0)")
        #expect(locked.isSuperset(of: ["races", "media", "ffmpeg"]))
    }

    @Test(arguments: ["Sources/FreshetCore/A.swift", "Package.swift", "new/file"])
    func `a path that all depends on, or an unknown one, selects everything`(path: String) async throws {
        let everything = try await plan().steps + plan("--system").steps
        #expect(try await plan(forNew: [path]).isSuperset(of: everything))
    }

    @Test(arguments: [
        ["--since"], ["--since", "no-such-commit"], ["--system", "unit"], ["--core", "--system"], ["NoTests"],
    ])
    func `wrong usage gets one sentence`(words: [String]) async throws {
        let ended = try await run(Repository.path("scripts/test"), words)
        #expect(ended.status == 2 && ended.errorLines.count == 1, "\(ended)")
    }
}
