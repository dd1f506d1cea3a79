import Foundation
import Synchronization
import TestSupport

/// One ffmpeg or ffprobe that forks for each run, by the library in Tests/Support/ForkServer.
final class ForkServer: @unchecked Sendable {
    // Safe to share: a server is either in `idle` or used by one test.

    private static let idle = Mutex<[String: [ForkServer]]>([:])
    /// Programs that ignore a preloaded library, as a statically linked one does.
    private static let refusing = Mutex<Set<String>>([])
    private static let library = Result {
        let path =
            URL(filePath: CommandLine.arguments[0]).absoluteURL.deletingLastPathComponent().path
            + "/fork-server.so"
        let source = Repository.path("Tests/Support/ForkServer/fork_server.c")
        _ = try Clips.spawn("clang", ["-shared", "-fPIC", "-Wall", "-o", path, source, "-ldl"])
        atexit { ForkServer.endAll() }
        return path
    }

    private let requests = Pipe()
    private let answers = Pipe()
    private let process = Process()

    private init?(_ program: String) throws {
        let preloaded = ProcessInfo.processInfo.environment["LD_PRELOAD"] ?? ""
        let library = try ForkServer.library.get()
        process.executableURL = URL(filePath: "/usr/bin/env")
        process.arguments = ["LD_PRELOAD=\(library) \(preloaded)", program]
        process.standardInput = requests
        process.standardOutput = answers
        process.standardError = FileHandle.nullDevice
        try process.run()
        guard answer() == 0 else { return nil }
    }

    /// Runs `program`, and returns what it printed; `nil` if the program cannot be a server.
    static func run(_ program: String, _ arguments: [String]) throws -> Data? {
        if refusing.withLock({ $0.contains(program) }) { return nil }
        guard let server = try idle.withLock({ $0[program]?.popLast() }) ?? ForkServer(program) else {
            refusing.withLock { _ = $0.insert(program) }
            return nil
        }
        let scratch = try Scratch()
        let words = ["\(arguments.count)", scratch.file("output"), scratch.file("errors")] + arguments
        try server.requests.fileHandleForWriting.write(contentsOf: Data(words.flatMap { $0.utf8 + [0] }))
        let answer = server.answer()
        if answer != nil { idle.withLock { $0[program, default: []].append(server) } }
        guard answer == 0 else { throw Clips.ToolFailure(program, arguments, scratch.text("errors")) }
        return scratch.bytes("output")
    }

    /// Only a server that has been waited for counts in the CPU time of the tests.
    private static func endAll() {
        let servers = idle.withLock { Array($0.values.joined()) }
        for server in servers { try? server.requests.fileHandleForWriting.close() }
        for server in servers { server.process.waitUntilExit() }
    }

    private func answer() -> UInt8? { (try? answers.fileHandleForReading.read(upToCount: 1))?.first }
}
