import FreshetEngine
import FreshetNet
import Glibc

/// Tells whether the key, secret and token files of a channel have changed since its run read them.
struct KeyFileWatch {
    /// No such file is longer.
    private static let byteCountLimit = 1 << 16

    /// A hash of each file's content; `nil` for one that cannot be read.
    private var hashes: [String: Int?] = [:]

    /// Looks at the files of `plan` as they are now.
    init(_ plan: ChannelPlan) { follow(plan) }

    /// The files that `stage` reads.
    static func paths(of stage: PlannedStage) -> [String] {
        stage.arguments.texts(declared: .anySecretFile)
            + (stage.hostsTree ? [ControlCertificate.keptPath(in: ControlCertificate.stateDirectory)] : [])
    }

    /// Goes on with the files of `plan`, and looks at the new ones.
    mutating func follow(_ plan: ChannelPlan) {
        let former = exchange(&hashes, with: [:])
        for path in plan.allStages.flatMap(KeyFileWatch.paths) {
            hashes[path] = .some(former[path] ?? KeyFileWatch.hash(of: path))
        }
    }

    /// Takes the files that were missing as they are now. The run makes them, or tries them again.
    mutating func noteNewFiles() {
        for (path, hash) in hashes where hash == nil { hashes[path] = KeyFileWatch.hash(of: path) }
    }

    /// The files that have another content now, or are gone.
    var changedPaths: [String] {
        hashes.filter { $0.value != nil && $0.value != KeyFileWatch.hash(of: $0.key) }.keys.sorted()
    }

    private static func hash(of path: String) -> Int? {
        // Opening a pipe would take its only content from the run.
        var status = stat()
        guard stat(path, &status) == 0, status.st_mode & S_IFMT == S_IFREG else { return nil }
        let file = open(path, O_RDONLY | O_NONBLOCK | O_CLOEXEC)
        guard file >= 0 else { return nil }
        defer { close(file) }
        var bytes = [UInt8](repeating: 0, count: min(Int(status.st_size), byteCountLimit))
        let count = read(file, &bytes, bytes.count)
        return count < 0 ? nil : bytes[..<count].hashValue
    }
}
