import CLinux
import Glibc

extension SocketAddress {
    /// The multicast groups, with their ports, to which libraries such as FFmpeg have bound sockets of this process.
    package static var groupsOfLibraries: Set<SocketAddress> {
        var groups: Set<SocketAddress> = []
        for number in KernelFile.numbers(in: "/proc/self/fd") {
            guard let group = boundGroup(of: number), !MembershipTable.has(number),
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
