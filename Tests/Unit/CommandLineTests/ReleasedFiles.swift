import Foundation
import TestSupport
import Testing

/// A copy of the files that a release stored, and today's program at work in that copy.
struct ReleasedFiles {
    static let folder = "Tests/Support/Fixtures/releases"

    private let scratch: Scratch

    /// The released versions, from `first` on.
    static func versions(since first: String = "0.1.0") throws -> [String] {
        let lines = try Repository.text("scripts/releases.txt").split(separator: "\n")
        let versions = lines.map { String($0.prefix { $0 != " " }) }
        let start = try #require(versions.firstIndex(of: first))
        return Array(versions[start...])
    }

    init(_ version: String) throws {
        scratch = try Scratch()
        let release = "\(Self.folder)/\(version)"
        let files = Repository.files(below: release)
        try #require(!files.isEmpty, "\(release) is missing; see Tests/Support/Fixtures/README.md")
        for file in files { try copy(file, to: String(file.dropFirst(release.count + 1))) }
        try copy("\(Self.folder)/clip.ts", to: "clip.ts")
    }

    /// Makes a private copy, since Git does not keep the permissions that keys need.
    private func copy(_ file: String, to name: String) throws {
        let target = URL(fileURLWithPath: path(name))
        try FileManager.default.createDirectory(
            at: target.deletingLastPathComponent(), withIntermediateDirectories: true,
            attributes: [.posixPermissions: 0o700])
        try Data(contentsOf: URL(fileURLWithPath: Repository.path(file))).write(to: target)
        try FileManager.default.setAttributes([.posixPermissions: 0o600], ofItemAtPath: target.path)
    }

    func path(_ name: String) -> String { scratch.file(name) }

    func bytes(_ name: String) throws -> Data { try Data(contentsOf: URL(fileURLWithPath: path(name))) }

    /// The text of a file, without its last line break.
    func text(_ name: String) throws -> String {
        String(decoding: try bytes(name), as: UTF8.self).trimmingCharacters(in: .newlines)
    }

    /// Reads a file in which lines of arguments alternate with what the release printed for them.
    func transcript(_ name: String) throws -> [(arguments: [String], output: String)] {
        let lines = try text(name).components(separatedBy: "\n")
        try #require(lines.count.isMultiple(of: 2))
        return stride(from: 0, to: lines.count, by: 2).map {
            (lines[$0].components(separatedBy: " "), lines[$0 + 1])
        }
    }

    func replace(_ old: String, with new: String, in name: String) throws {
        let text = try text(name)
        try #require(text.contains(old))
        try text.replacing(old, with: new).write(toFile: path(name), atomically: true, encoding: .utf8)
    }

    func start(_ arguments: [String]) throws -> Running {
        try Running(
            "env", ["-C", scratch.path, URL(fileURLWithPath: Freshet.path).path] + arguments,
            environment: ["XDG_STATE_HOME": path("state")])
    }

    /// Starts the program, and returns when it has printed `text`.
    func start(_ arguments: [String], until text: String) async throws -> Running {
        let process = try start(arguments)
        try await wait(for: "'\(text)' in: \(process.errors)", within: 60) {
            process.hasEnded || (process.output + process.errors).contains(text)
        }
        try #require(!process.hasEnded, "\(process.errors)")
        return process
    }

    /// Runs the program, which must succeed, and returns its standard output.
    @discardableResult
    func run(_ arguments: [String]) async throws -> String {
        let outcome = try await start(arguments).end(within: 60)
        try #require(outcome.status == 0, "\(outcome)")
        return outcome.output
    }

    static func object(_ json: String) throws -> NSDictionary {
        let object = try JSONSerialization.jsonObject(with: Data(json.utf8))
        return NSDictionary(dictionary: try #require(object as? [String: Any]))
    }
}
