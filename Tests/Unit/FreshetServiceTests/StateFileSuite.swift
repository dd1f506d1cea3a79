import Foundation
import TestSupport

/// A suite that starts services with a state file in its scratch folder.
protocol StateFileSuite {
    var scratch: Scratch { get }
}

extension StateFileSuite {
    static var source: String { "udp://127.0.0.1:5004" }
    var path: String { scratch.file("state/changes.json") }
    var saved: String { scratch.text("state/changes.json") }

    func start(_ channels: String = "", folders: Bool = true) throws -> Started {
        let api = "api: { 'state-file': '\(path)', folders: [\(folders ? "'\(scratch.path)'" : "")] }"
        return try Started(configuration("{ \(api), publish: { rtmp: 1935 }, channels: { \(channels) } }"))
    }

    func store(_ text: String) throws {
        try FileManager.default.createDirectory(
            atPath: scratch.file("state"), withIntermediateDirectories: true)
        try text.write(toFile: path, atomically: true, encoding: .utf8)
    }
}
