import Foundation

extension Scratch {
    /// Waits until the file `name` holds the number of a process and a line end, as `echo $! >FILE` writes them.
    public func waitForStart(of name: String) async throws {
        try await wait(for: "the start of the process in \(name)", within: 60) { text(name).hasSuffix("\n") }
    }

    /// True unless the process whose number is in the file `name` has ended. One that nobody has reaped yet has ended.
    public func isRunning(_ name: String) -> Bool {
        let status = try? String(contentsOfFile: "/proc/\(text(name).dropLast())/stat", encoding: .utf8)
        return status?.contains(") Z ") == false
    }

    /// Waits until the process whose number is in the file `name` has ended.
    public func waitForEnd(of name: String) async throws {
        try await wait(for: "the end of the process in \(name)", within: 60) { !isRunning(name) }
    }
}
