/// The limits that this process's control groups set, in version 1 or 2 of their file system. A limit of a group above
/// the process's own counts too.
package struct ControlGroups {
    private let read: (String) -> String

    /// The groups by the files that `read` gives. A missing file is empty.
    package init(read: @escaping (String) -> String = KernelFile.text) { self.read = read }

    /// The least limit of memory, in bytes; `nil` without one.
    package var memoryLimit: Int? {
        folders(of: "memory").compactMap { folder in
            numbers(in: folder.path + (folder.isUnified ? "/memory.max" : "/memory.limit_in_bytes")).first
        }.min()
    }

    /// The least CPU quota, rounded up to whole processors; `nil` without one.
    package var processorLimit: Int? {
        folders(of: "cpu").compactMap { folder in
            let files = folder.isUnified ? ["/cpu.max"] : ["/cpu.cfs_quota_us", "/cpu.cfs_period_us"]
            // The quota and its period. No quota is written as "max" or as -1.
            let values = files.flatMap { numbers(in: folder.path + $0) }
            guard values.count == 2, values.allSatisfy({ $0 > 0 }) else { return nil }
            return (values[0] - 1) / values[1] + 1
        }.min()
    }

    private func numbers(in path: String) -> [Int] {
        read(path).split(whereSeparator: \.isWhitespace).compactMap { Int($0) }
    }

    /// The folders of the process's groups for `controller`, and of all groups above them. A container sees its own
    /// group as the top one.
    private func folders(of controller: Substring) -> [(path: String, isUnified: Bool)] {
        var found: [(path: String, isUnified: Bool)] = []
        for line in read("/proc/self/cgroup").split(separator: "\n") {
            let fields = line.split(separator: ":", maxSplits: 2, omittingEmptySubsequences: false)
            guard fields.count == 3 else { continue }
            // Version 2 names no controller. Version 1 may name several, and has a link for each.
            let isUnified = fields[1].isEmpty
            guard isUnified || fields[1].split(separator: ",").contains(controller) else { continue }
            var path = isUnified ? "/sys/fs/cgroup" : "/sys/fs/cgroup/\(controller)"
            found.append((path, isUnified))
            for name in fields[2].split(separator: "/") {
                path += "/\(name)"
                found.append((path, isUnified))
            }
        }
        return found
    }
}
