import Foundation
import TestSupport
import Testing

/// The repository against its rules.
struct ProjectRulesTests {
    private static let sources = Repository.files(below: "Sources", named: ".swift")
    private static let tests = Repository.files(below: "Tests", named: ".swift")
    private static let others =
        Repository.files(below: "Pipelines", named: ".swift")
        + Repository.files(below: "docs/examples", named: ".swift")

    private func swiftText(_ path: String) throws -> SwiftText {
        SwiftText(path: path, try Repository.text(path))
    }

    private func expectNone(_ findings: [Finding]) {
        #expect(findings.isEmpty, "\n\(findings.map(\.description).joined(separator: "\n"))")
    }

    @Test("Modules import only what lies below them, and pure modules touch nothing but their arguments")
    func modules() throws {
        var findings: [Finding] = []
        for path in ProjectRulesTests.sources where !path.hasPrefix("Sources/System/") {
            let module = String(path.split(separator: "/")[1])
            findings += ModuleRules.findings(in: try swiftText(path), module: module)
        }
        #expect(ProjectRulesTests.sources.count > 20)
        expectNone(findings)
    }

    @Test("The package manifest's dependencies point the same way and stay in the repository")
    func manifest() throws { expectNone(ManifestRules.findings(try Repository.text("Package.swift"))) }

    @Test("Files, functions and lines are short")
    func sizes() throws {
        expectNone(
            try (ProjectRulesTests.sources + ProjectRulesTests.tests + ProjectRulesTests.others)
                .flatMap { SizeRules.findings(in: try swiftText($0)) })
    }

    @Test("Every public declaration is documented")
    func documentation() throws {
        expectNone(
            try ProjectRulesTests.sources.flatMap { DocumentationRules.findings(in: try swiftText($0)) })
        #expect(
            try Repository.text(".swift-format").contains("\"AllPublicDeclarationsHaveDocumentation\": true"))
    }

    @Test("Nothing is promised instead of done, and nothing is tied to one machine")
    func words() throws {
        var findings: [Finding] = []
        let binary = [".mp4", ".ts", ".mp3", ".png", ".pcap", ".bin", ".pyc"]
        for path in Repository.files() where !binary.contains(where: path.hasSuffix) {
            guard let text = try? Repository.text(path) else { continue }
            findings += WordRules.findings(path: path, text: text)
        }
        expectNone(findings)
    }

    @Test("Every stage has a summary, an example and an entry in the manual")
    func stages() throws {
        let page = try Repository.text("docs/reference/stages.md")
        expectNone(
            try ProjectRulesTests.sources.flatMap {
                StageRules.findings(path: $0, text: try Repository.text($0), documentation: page)
            })
    }

    @Test func `no code tells stages apart by their names`() throws {
        let names = try ProjectRulesTests.sources.flatMap {
            StageRules.listings(path: $0, text: try Repository.text($0))
        }.map(\.name)
        #expect(names.count > 40)
        let users = ProjectRulesTests.sources.filter {
            $0.contains(#/^Sources/Freshet(Core|Stages|Engine|Service|Tools|Program)//#)
        }
        expectNone(try users.flatMap { try StageRules.nameComparisons(in: try swiftText($0), names: names) })
    }

    @Test func `the table of clocks names every timestamp rule`() throws {
        let page = try Repository.text("docs/internals/timing.md")
        let files = Repository.files(below: "Sources/FreshetMedia/Timestamps", named: ".swift")
        #expect(!files.isEmpty)
        for path in files {
            #expect(
                page.contains("`\(URL(filePath: path).deletingPathExtension().lastPathComponent)`"), "\(path)"
            )
        }
    }

    @Test(arguments: [
        "Sources/NullDrop/DropNullsStage.swift", "Sources/Program/main.swift",
        "Tests/NullDropTests/DropNullsStageTests.swift",
    ])
    func `the guide shows the example as it is compiled`(path: String) throws {
        let code = try Repository.text("docs/examples/NullDrop/" + path)
        #expect(try Repository.text("docs/guides/write-a-stage.md").contains("```swift\n" + code + "```"))
    }

    @Test("Every test file of a module is named after a source file")
    func namesOfTestFiles() {
        let moduleTests = ProjectRulesTests.tests.filter {
            $0.hasPrefix("Tests/Unit/Freshet") || $0.hasPrefix("Tests/Unit/freshet")
        }
        expectNone(
            TestFileRules.findings(
                tests: moduleTests, sources: ProjectRulesTests.sources + ProjectRulesTests.others))
    }

    @Test("What the pages tell people to run and to read is there")
    func pages() throws {
        let scripts = Set(Repository.files(below: "scripts"))
        expectNone(
            try Repository.files(named: ".md").flatMap {
                PageRules.findings(path: $0, text: try Repository.text($0), scripts: scripts)
            })
        for page in ["README.md", "CONTRIBUTING.md", "CHANGELOG.md", "LICENSE", "media/README.md"] {
            #expect(FileManager.default.fileExists(atPath: Repository.path(page)), "\(page)")
        }
    }

    @Test("The index links every page of the manual, and no page lies among the sources")
    func manual() throws {
        let index = try Repository.text("docs/README.md")
        let pages = Repository.files(below: "docs", named: ".md").filter { !$0.hasPrefix("docs/examples/") }
        #expect(pages.contains("docs/guides/getting-started.md"))
        for page in pages where page != "docs/README.md" {
            #expect(index.contains("](\(page.dropFirst("docs/".count)))"), "\(page) is not in docs/README.md")
        }
        #expect(Repository.files(below: "Sources", named: ".md") == [])
    }

    @Test("Every ready-made pipeline says what it does and is listed for embedding")
    func pipelines() throws {
        let list = try Repository.text("Pipelines/EmbeddedPipelines.swift")
        let files = Repository.files(below: "Pipelines", named: ".json5")
        #expect(files.count >= 4)
        for path in files {
            #expect(try Repository.text(path).trimmed.hasPrefix("//"), "\(path) begins with no comment")
            let name = URL(fileURLWithPath: path).deletingPathExtension().lastPathComponent
            if path.hasPrefix("Pipelines/examples/") { continue }
            #expect(list.contains("PackageResources.\(name)_json5"), "\(name) is not in EmbeddedPipelines")
        }
    }
}
