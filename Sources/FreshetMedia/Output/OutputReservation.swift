package import FreshetCore
import Glibc
import Synchronization

/// The right to write one file, which no other output of this process gets while the value lives.
///
/// Making a reservation changes nothing on disk. Stages make theirs before any stage starts, so a pipeline that is
/// refused has not touched a file. The file is checked again when it is opened, and again before it is emptied.
package final class OutputReservation: Sendable {
    /// What happens to a file that exists.
    package enum Policy: Sendable {
        /// One with content stays as it is. This is the default.
        case keep
        case replace, refuse, append

        /// The policy of the flags `overwrite` and `no-overwrite`.
        package init(overwrite: Bool, noOverwrite: Bool) throws(StageError) {
            if overwrite, noOverwrite { throw .usage("give overwrite or no-overwrite, not both") }
            self = overwrite ? .replace : noOverwrite ? .refuse : .keep
        }

        /// The policy of a stage that has the ``parameters``.
        package init(_ arguments: StageArguments) throws(StageError) {
            try self.init(overwrite: arguments.flag("overwrite"), noOverwrite: arguments.flag("no-overwrite"))
        }

        /// The parameters of every stage that writes a file.
        package static let parameters = [
            StageParameter("overwrite", .flag, default: "false", "replace a file that exists"),
            StageParameter("no-overwrite", .flag, default: "false", "fail if the file exists"),
        ]
    }

    private enum Key: Hashable {
        case path(String)
        case file(FileIdentity)
    }

    private static let taken = Mutex<Set<Key>>([])

    /// The path as it was given.
    package let path: String
    let policy: Policy
    /// Is checked again when the file is opened.
    let rule: FileRule
    /// The absolute path without links, also of a file that does not exist yet.
    let resolvedPath: String
    private let keys: Set<Key>
    /// That of the name which was given, if this one is written in its place.
    private let keptFile = Mutex<OutputReservation?>(nil)

    /// Reserves `path`. Fails for an input, another output, a file that another process is writing, and a file that
    /// cannot be written or that `rule` refuses. With `createsFolders` its folder may be missing.
    package convenience init(
        path: String, policy: Policy, createsFolders: Bool = false, rule: FileRule = .unrestricted
    ) throws(StageError) {
        try rule.check(path, for: .output)
        let status = stat.of(path)
        if status == nil, errno != ENOENT { throw .cannotWrite(path) }
        try self.init(path: path, policy: policy, status: status, rule: rule)
        guard let status else {
            try Folder.checkWritable(Folder.containing(resolvedPath), for: path, mayBeMissing: createsFolders)
            return
        }
        if status.fileType == S_IFDIR { throw .failure("\(path) is a folder; give the name of a file in it") }
        try OutputReservation.refuseInput(status, path: path)
        guard isTaken || access(path, W_OK) == 0 else { throw .cannotWrite(path) }
        guard status.fileType == S_IFREG else { return }
        if WriterLock.isHeld(path: path) { throw .locked(path) }
        if policy == .refuse { throw .exists(path) }
    }

    /// Reserves `path` for media. If its content is to be kept, the first free name of `show-2.ts`, `show-3.ts` and so on
    /// is reserved too, and returned.
    package static func forMedia(path: String, policy: Policy, rule: FileRule) throws(StageError)
        -> OutputReservation
    {
        // A name such as /dev/stdout has no other beside it.
        let isDescriptor = ["/dev/std", "/dev/fd/", "/proc/"].contains(where: path.hasPrefix)
        let appends = isDescriptor && policy == .keep && !FileTail.isEmpty(path)
        let given = try OutputReservation(path: path, policy: appends ? .append : policy, rule: rule)
        guard given.isTaken else { return given }
        let (stem, fileExtension) = FileNamePattern.split(path)
        var number = 2
        var status = stat()
        while lstat("\(stem)-\(number)\(fileExtension)", &status) == 0 { number += 1 }
        let next = try OutputReservation(path: "\(stem)-\(number)\(fileExtension)", policy: .keep, rule: rule)
        next.keptFile.withLock { $0 = given }
        return next
    }

    /// Reserves `path` for a file beside the media. By default it replaces only a file whose first bytes `isOwn` accepts.
    /// A refusal calls such a file `kind`.
    package static func forText(
        path: String, policy: Policy, rule: FileRule = .unrestricted, kind: String, isOwn: (String) -> Bool
    ) throws(StageError) -> OutputReservation {
        let replaces = policy == .keep && isOwn(FileTail.head(of: path))
        let reservation = try OutputReservation(path: path, policy: replaces ? .replace : policy, rule: rule)
        if reservation.isTaken { throw .foreign(path, kind: kind) }
        return reservation
    }

    /// True when the file has content that must stay.
    private var isTaken: Bool { policy == .keep && !FileTail.isEmpty(path) }

    /// A line for the user, if this is not the name that was given.
    var notice: String? {
        keptFile.withLock {
            $0.map { "\($0.path) exists and is kept, so \(path) is written; --overwrite would replace it" }
        }
    }

    /// Reserves the file of `status`, or a new one at `path`, against this process's other outputs only.
    init(path: String, policy: Policy, status: stat?, rule: FileRule = .unrestricted) throws(StageError) {
        let resolvedPath = RealPath.of(path)
        // Any number of outputs may go to a device such as /dev/null.
        let isShared = status?.fileType == S_IFCHR
        let keys =
            isShared ? [] : Set([.path(resolvedPath)] + (status.map { [Key.file(FileIdentity($0))] } ?? []))
        let isFree = OutputReservation.taken.withLock { taken in
            guard taken.isDisjoint(with: keys) else { return false }
            taken.formUnion(keys)
            return true
        }
        guard isFree else { throw .failure("\(path) is used for two outputs; give each a file of its own") }
        self.path = path
        self.policy = policy
        self.rule = rule
        self.resolvedPath = resolvedPath
        self.keys = keys
    }

    deinit {
        let keys = keys
        OutputReservation.taken.withLock { $0.subtract(keys) }
    }

    /// Fails when the file of `status` is an input.
    static func refuseInput(_ status: stat, path: String) throws(StageError) {
        if FileInUse.contains(status) {
            throw .failure("\(path) is what is being read: write to another file")
        }
    }
}

extension StageError {
    /// The last system call on the output `path` failed.
    static func cannotWrite(_ path: String) -> StageError {
        let reason =
            switch errno {
            case ENOSPC: "the disk is full; what was written so far is kept"
            case EPIPE: "the program that reads it has gone"
            case EDQUOT: "the disk quota is used up; what was written so far is kept"
            default: FileBytes.errorText()
            }
        return .failure("cannot write \(path): \(reason)")
    }

    static func locked(_ path: String) -> StageError {
        .failure("\(path) is being written by another process; stop that one, or write to another file")
    }

    static func foreign(_ path: String, kind: String) -> StageError {
        .failure("\(path) exists and is not \(kind); name another file, or give --overwrite")
    }

    static func exists(_ path: String) -> StageError {
        .failure("\(path) exists and no-overwrite is set; remove it, or write to another file")
    }
}
