import Foundation
import TestSupport
import Testing

/// The generated pages of the manual. `scripts/reference` runs these tests to write them.
@Suite struct ReferenceTests {
    @Test func `the list of commands is current`() throws { try check(CommandsPage.make(), "commands") }
    @Test func `the list of settings is current`() throws { try check(SettingsPage.make(), "settings") }
    @Test func `the list of stages is current`() throws { try check(StagesPage.make(), "stages") }
    @Test func `the list of metrics is current`() throws { try check(MetricsPage.make(), "metrics") }

    private func check(_ page: MarkdownPage, _ name: String) throws {
        let path = "docs/reference/\(name).md"
        if ProcessInfo.processInfo.environment["FRESHET_WRITE_REFERENCE"] == "1" {
            try page.text.write(toFile: Repository.path(path), atomically: false, encoding: .utf8)
        }
        let lines = page.text.split(separator: "\n")
        let changes = lines.difference(from: try Repository.text(path).split(separator: "\n"))
        #expect(changes.first == nil, "\(path) is out of date; run scripts/reference")
        let unexplained = lines.filter { $0.hasSuffix("|  |") || $0.contains("The statistics key") }
        #expect(unexplained == [], "each of these needs help text")
    }
}
