import Foundation
import Synchronization

/// Where a test's stream goes: an address and an even port that no other test uses.
public struct Place: Sendable {
    /// The address, without brackets.
    public let address: String
    /// The media port; the five after it are for RTCP, FEC and a coordinator's reflectors.
    public let port: Int

    private static let next = Mutex(0)

    /// The port of the next place. Ports start at a place that depends on the process, so that two runs of the tests
    /// on one machine seldom meet, and stay below the range that the system hands out by itself.
    private static func nextNumber() -> Int {
        next.withLock { next in
            for _ in 0..<2000 {
                next += 1
                let number = (Int(getpid()) % 20 * 100 + next) % 2000
                if portsOfOtherPrograms.isDisjoint(with: port(of: number)..<port(of: number + 1)) {
                    return number
                }
            }
            fatalError("other programs hold the ports from 20000 to 31999")
        }
    }

    private static func port(of number: Int) -> Int { 20_000 + 6 * number }

    private init(number: Int, address: String) {
        self.address = address
        port = Place.port(of: number)
    }

    /// A multicast group of IPv4 (the site's scope).
    public static func group() -> Place {
        let number = nextNumber()
        return Place(number: number, address: "239.77.\(number / 250).\(1 + number % 250)")
    }

    /// A group of the source-specific range of IPv4.
    public static func sourceSpecificGroup() -> Place {
        let number = nextNumber()
        return Place(number: number, address: "232.77.\(number / 250).\(1 + number % 250)")
    }

    /// A multicast group of IPv6 (the site's scope, not a registered one).
    public static func group6() -> Place {
        let number = nextNumber()
        return Place(number: number, address: "ff15::77:\(String(number + 1, radix: 16))")
    }

    /// The loopback address.
    public static func local() -> Place { Place(number: nextNumber(), address: "127.0.0.1") }

    /// Everybody on the network that a ``Namespace`` has when asked.
    public static func everybody() -> Place { Place(number: nextNumber(), address: "10.77.0.255") }

    /// True for an address of IPv6.
    public var isIPv6: Bool { address.contains(":") }
    /// True for a group.
    public var isGroup: Bool { address.hasPrefix("23") || address.hasPrefix("ff") }
    /// The address as URLs write it.
    public var host: String { isIPv6 ? "[\(address)]" : address }

    /// The place as a URL on the loopback interface; `more` is appended to the query.
    public func url(_ scheme: String = "rtp", _ more: String = "") -> String {
        let interface = isGroup ? "interface=lo" : ""
        let query = [interface, more].filter { !$0.isEmpty }.joined(separator: "&")
        return "\(scheme)://\(host):\(port)" + (query.isEmpty ? "" : "?" + query)
    }

    /// Waits until `receiver`, or a process that it started, has bound so many sockets to the media port and, for a
    /// group, a membership exists.
    public func isHeard(by receiver: Running, sockets: Int = 1) async throws {
        try await wait(for: "a receiver of \(address):\(port)", within: 30) {
            if receiver.hasEnded {
                throw TimedOut("\(receiver.command) to listen; it ended: \(receiver.errors.suffix(1000))")
            }
            // The tables of the receiver's own network.
            let tables = "/proc/\(receiver.identifier)/net/"
            let bound = boundSockets(tables)
            guard bound.count >= sockets, try hasMembership(tables) else { return false }
            return bound.intersection(OpenSockets.ofFamily(receiver.identifier)).count >= sockets
        }
    }

    /// The inodes of the sockets that are bound to the media port.
    private func boundSockets(_ tables: String) -> Set<Substring> {
        let wanted = ":" + String(format: "%04X", port)
        var inodes: Set<Substring> = []
        for table in ["udp", "udp6"] {
            let text = (try? kernelTable(tables + table)) ?? ""
            for line in text.split(separator: "\n") {
                // Number, own address, peer, state, queues, timer, retransmissions, user, time-out, inode.
                let fields = line.split(separator: " ", omittingEmptySubsequences: true)
                if fields.count > 9, fields[1].hasSuffix(wanted) { inodes.insert(fields[9]) }
            }
        }
        return inodes
    }

    private func hasMembership(_ tables: String) throws -> Bool {
        guard isGroup else { return true }
        let table = isIPv6 ? "igmp6" : "igmp"
        return try kernelTable(tables + table).lowercased().contains(kernelSpelling)
    }

    /// True when somebody in `receiver`'s network is a member of this group of IPv4 on `interface`.
    public func isJoined(on interface: String, by receiver: Running) throws -> Bool {
        let table = try kernelTable("/proc/\(receiver.identifier)/net/igmp")
        var device: Substring = ""
        for line in table.split(separator: "\n") {
            // An interface's line (index, name, …), or, set in, one of its groups (address, users, …).
            let fields = line.split(whereSeparator: \.isWhitespace)
            guard fields.count > 1 else { continue }
            if !line.hasPrefix("\t") {
                device = fields[1]
            } else if device == interface, fields[0].lowercased() == kernelSpelling {
                return true
            }
        }
        return false
    }

    /// The address as the kernel's tables of memberships spell it.
    private var kernelSpelling: String {
        if isIPv6 {
            var bytes = in6_addr()
            inet_pton(AF_INET6, address, &bytes)
            return withUnsafeBytes(of: &bytes) { $0.map { String(format: "%02x", $0) }.joined() }
        }
        let parts = address.split(separator: ".").compactMap { UInt8($0) }
        return parts.reversed().map { String(format: "%02x", $0) }.joined()
    }
}
