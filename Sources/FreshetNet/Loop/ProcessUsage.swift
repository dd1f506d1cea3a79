import Glibc

/// What this process uses of descriptors and memory, and its limits. A limit that is absent is `Int.max`.
package struct ProcessUsage: Sendable {
    /// An amount in use, and its limit.
    package typealias Amount = (used: Int, limit: Int)

    /// Open descriptors.
    package var descriptors: Amount
    /// Bytes of resident memory that no file backs, and the least limit of its control groups and of the machine.
    package var memory: Amount
    /// Bytes of address space.
    package var addressSpace: Amount

    /// A process with these amounts.
    package init(descriptors: Amount, memory: Amount, addressSpace: Amount) {
        (self.descriptors, self.memory, self.addressSpace) = (descriptors, memory, addressSpace)
    }

    /// This process now. What /proc does not tell counts as 0.
    package static var current: ProcessUsage {
        var usage = withoutDescriptors
        usage.descriptors.used = descriptorCount
        return usage
    }

    /// The same with no descriptors in use. Counting thousands of those takes an older kernel milliseconds.
    package static var withoutDescriptors: ProcessUsage {
        let pageSize = Int(getpagesize())
        let sizes = KernelFile.text(of: "/proc/self/statm").split(separator: " ").map {
            (Int($0) ?? 0) * pageSize
        }
        let (mapped, anonymous) = sizes.count > 2 ? (sizes[0], sizes[1] - sizes[2]) : (0, 0)
        let machine = sysconf(Int32(_SC_PHYS_PAGES)) * pageSize
        return ProcessUsage(
            descriptors: (0, limit(RLIMIT_NOFILE)),
            memory: (anonymous, min(machine, ControlGroups().memoryLimit ?? .max)),
            addressSpace: (mapped, limit(RLIMIT_AS)))
    }

    /// Raises the soft limit of open files to the hard limit. The usual soft limit of 1,024 is only for programs that
    /// call `select`.
    package static func raiseDescriptorLimit() {
        let resource = __rlimit_resource_t(RLIMIT_NOFILE.rawValue)
        var limit = rlimit()
        guard getrlimit(resource, &limit) == 0 else { return }
        limit.rlim_cur = limit.rlim_max
        setrlimit(resource, &limit)
    }

    /// The open descriptors, and their limit.
    static var currentDescriptors: Amount { (descriptorCount, limit(RLIMIT_NOFILE)) }

    private static func limit(_ resource: __rlimit_resource) -> Int {
        var limit = rlimit()
        return getrlimit(__rlimit_resource_t(resource.rawValue), &limit) == 0
            ? Int(clamping: limit.rlim_cur) : .max
    }

    private static var descriptorCount: Int {
        // From Linux 6.2 on, the directory's size is the count.
        var status = stat()
        if stat("/proc/self/fd", &status) == 0, status.st_size > 0 { return status.st_size }
        guard let directory = opendir("/proc/self/fd") else {
            return errno == EMFILE ? limit(RLIMIT_NOFILE) : 0
        }
        defer { closedir(directory) }
        var count = 0
        while readdir(directory) != nil { count += 1 }
        // Without ".", ".." and its own.
        return count - 3
    }
}
