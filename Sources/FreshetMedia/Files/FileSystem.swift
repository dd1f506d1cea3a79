import Glibc

/// What the file system of an open file can do.
enum FileSystem {
    /// The file systems in user space (FUSE) that are known to sync only what has changed.
    private static let incremental: Set<Substring> = [
        "bindfs", "ceph-fuse", "encfs", "fuse-overlayfs", "glusterfs", "gocryptfs", "mergerfs", "shfs",
        "sshfs",
    ]

    /// The type of the file system of `descriptor`, if each sync may store the whole file again, as that of a bucket does.
    static func typeThatSyncsWholeFiles(of descriptor: Int32) -> String? {
        // Such a file system has no block device, and so the major number 0. See makedev(3).
        guard let device = stat.of(descriptor: descriptor).map({ UInt64($0.st_dev) }),
            device & 0xFFFF_F000_000F_FF00 == 0, let table = fopen("/proc/self/mountinfo", "re")
        else { return nil }
        defer { fclose(table) }
        let number = "0:\(device & 0xFF | device >> 12)"
        var line: UnsafeMutablePointer<CChar>?
        var capacity = 0
        defer { free(line) }
        while getline(&line, &capacity, table) > 0, let line {
            let fields = String(cString: line).split(separator: " ")
            guard fields.count > 2, fields[2] == number else { continue }
            return fields.drop { $0 != "-" }.dropFirst().first.flatMap {
                syncsWholeFiles($0) ? String($0) : nil
            }
        }
        return nil
    }

    /// True for a `type` of /proc/self/mountinfo that is FUSE, and is not known to sync only what has changed.
    static func syncsWholeFiles(_ type: Substring) -> Bool {
        type == "fuse" || type.hasPrefix("fuse.") && !incremental.contains(type.dropFirst("fuse.".count))
    }

    /// The size of the largest file that the process may write, as `ulimit -f` sets it.
    static var processSizeLimit: Int64 {
        var limit = rlimit()
        getrlimit(numericCast(RLIMIT_FSIZE.rawValue), &limit)
        return Int64(clamping: limit.rlim_cur)
    }

    /// The size of the largest file that the file system of `descriptor` can hold, such as 4 GiB on FAT. The kernel
    /// refuses to seek beyond that. The descriptor is left at the file's start.
    static func sizeLimit(of descriptor: Int32) -> Int64 {
        var range = 0..<Int64.max
        while range.count > 1 {
            let middle = range.lowerBound + Int64(range.count / 2)
            let isRefused = lseek(descriptor, off_t(middle), SEEK_SET) < 0 && errno == EINVAL
            range = isRefused ? range.lowerBound..<middle : middle..<range.upperBound
        }
        lseek(descriptor, 0, SEEK_SET)
        return range.lowerBound > 0 ? range.lowerBound : .max
    }
}
