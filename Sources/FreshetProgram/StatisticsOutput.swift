import FreshetCore
import FreshetEngine
import FreshetMedia
import FreshetNet
import Glibc

/// Where statistics go: a file, a named pipe, or a descriptor that is already open; one JSON object a line.
///
/// Writing never waits for a reader. Objects that a pipe has no reader or no space for are left out whole.
struct StatisticsOutput {
    private var reservation: OutputReservation?
    /// A regular file; `nil` for anything else, and after a write has failed.
    private var file: TextOutput?
    /// The path of a named pipe that has had no reader yet.
    private var unreadPipe: String?
    private var descriptor: Int32 = -1

    /// To an open descriptor.
    init(descriptor: Int32) { self.descriptor = descriptor }

    /// To the file or named pipe at `path`, "-" for standard error. Statistics of an earlier run are replaced by
    /// the first object, unless `policy` refuses that.
    init(path: String, policy: OutputReservation.Policy) throws(PipelineError) {
        var status = stat()
        let exists = stat(path, &status) == 0
        // A second descriptor for the log file would write over the messages.
        if path == "-" || exists && StatisticsOutput.isStandardError(status) {
            descriptor = STDERR_FILENO
            return
        }
        do throws(StageError) {
            let reservation = try OutputReservation.forText(
                path: path, policy: policy, kind: "a file of statistics"
            ) { head in
                let rest = head.trimmingPrefix("{\"seconds\":").drop { $0.isNumber || $0 == "." }
                return ["bytes", "final", "cpuSeconds"].contains { rest.hasPrefix(",\"\($0)\":") }
            }
            self.reservation = reservation
            if !exists || status.st_mode & S_IFMT == S_IFREG {
                file = try TextOutput(reservation)
            } else if NamedPipe.isThere(path) {
                unreadPipe = path
                openPipe()
            } else {
                descriptor = NamedPipe.openAtOnce(path, O_WRONLY)
                if descriptor < 0 { throw .failure("cannot write \(path): \(Terminal.lastError)") }
            }
        } catch { throw PipelineError(.failure, "statistics: \(error.message)") }
    }

    /// Writes `object` and ends the line.
    mutating func write(_ object: String) {
        let line = object + "\n"
        openPipe()
        if descriptor >= 0 { return Terminal.offer(line, to: descriptor) }
        do throws(StageError) { try file?.write(SafeText.lines(line)) } catch {
            file = nil
            Terminal.error("freshet: statistics end here: \(error.message)")
        }
    }

    private mutating func openPipe() {
        guard let path = unreadPipe else { return }
        descriptor = NamedPipe.openAtOnce(path, O_WRONLY)
        if descriptor >= 0 { unreadPipe = nil }
    }

    private static func isStandardError(_ status: stat) -> Bool {
        var own = stat()
        return fstat(STDERR_FILENO, &own) == 0 && (own.st_dev, own.st_ino) == (status.st_dev, status.st_ino)
    }
}
