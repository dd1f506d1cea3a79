import CLinux
import Glibc

extension SocketAddress {
    /// The multicast groups, with their ports, to which libraries such as FFmpeg have bound sockets of this process.
    package static var groupsOfLibraries: Set<SocketAddress> {
        guard let folder = opendir("/proc/self/fd") else { return [] }
        defer { closedir(folder) }
        var groups: Set<SocketAddress> = []
        while let entry = readdir(folder) {
            let name = UnsafeRawPointer(entry) + (MemoryLayout<dirent>.offset(of: \.d_name) ?? 0)
            guard let number = Int32(String(cString: name.assumingMemoryBound(to: CChar.self))),
                let group = boundGroup(of: number), !MembershipTable.has(number),
                // The socket may have left the table because it is being closed.
                boundGroup(of: number) == group
            else { continue }
            groups.insert(group)
        }
        return groups
    }

    private static func boundGroup(of number: Int32) -> SocketAddress? {
        var raw = clinux_address()
        guard clinux_local_address(number, &raw) == 0 else { return nil }
        let address = withUnsafePointer(to: raw.bytes) { SocketAddress(copying: $0) }
        return address?.isMulticast == true ? address : nil
    }
}
