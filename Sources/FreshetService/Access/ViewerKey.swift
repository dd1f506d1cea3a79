import FreshetCore
import FreshetEngine
import FreshetNet
import FreshetTrust
import Glibc

/// The key of viewers' tokens. It is made when a channel first needs it.
///
/// A channel closes also while there can be no key. Only the API's token opens it then.
struct ViewerKey {
    private(set) var key: ScopedTokenKey?
    /// A channel needs the key, and the log has been told why there is none.
    private(set) var isMissed = false
    private let log: ServiceLog

    init(log: ServiceLog) { self.log = log }

    private static var hasFile: Bool {
        access(ControlCertificate.keptPath(in: ControlCertificate.stateDirectory), F_OK) == 0
    }

    /// True when the key cannot be made because its disk is full.
    static var lacksSpace: Bool {
        var folder = ControlCertificate.stateDirectory
        if hasFile { return false }
        var status = statvfs()
        while statvfs(folder, &status) != 0, folder != DurableFile.folder(of: folder) {
            folder = DurableFile.folder(of: folder)
        }
        return status.f_bavail == 0
    }

    /// Reads the key, or makes it. On a full disk that takes the space of `reserve`.
    mutating func load(using reserve: DiskReserve?) throws(PipelineError) {
        func read() throws(PipelineError) -> ScopedTokenKey {
            do { return try ScopedTokenKey(stateDirectory: ControlCertificate.stateDirectory) } catch {
                throw PipelineError(error, at: nil)
            }
        }
        if let reserve, ViewerKey.lacksSpace { key = try reserve.lend(to: read) } else { key = try read() }
        if exchange(&isMissed, with: false) { log.write(.info, "the key of viewers' tokens is there now") }
    }

    /// Reads the key again. Throws for one that is damaged; one that was deleted is revoked in any case.
    mutating func reload(using reserve: DiskReserve?) throws(PipelineError) {
        if ViewerKey.hasFile { return try load(using: reserve) }
        key = nil
        loadIfMissing(using: reserve)
    }

    /// Loads the key unless there is one. A failure is logged once.
    mutating func loadIfMissing(using reserve: DiskReserve?) {
        if key != nil { return }
        do { try load(using: reserve) } catch {
            if exchange(&isMissed, with: true) { return }
            log.write(
                .error, "only the API's token opens closed channels until this is corrected: \(error.message)"
            )
        }
    }
}
