import CLinux
import FreshetCore

/// A socket's membership of a group on one interface, from any source or from one (RFC 3678). Ends with the
/// socket.
public struct MulticastMembership: Sendable {
    /// The group, port of no meaning.
    public let group: SocketAddress
    /// The one source wanted; `nil` for any.
    public let source: SocketAddress?
    /// A source not wanted, where any other is.
    public let blockedSource: SocketAddress?
    /// The interface's name, so that it is found again when it comes back with another index; `nil` for the one by which
    /// groups are sent to when it joins.
    public let interfaceName: String?
    /// The index of the interface joined on last; 0 where the system chose and does not say.
    public private(set) var interfaceIndex: UInt32 = 0
    /// True while the kernel holds the membership, as far as we know.
    public private(set) var isJoined = false
    /// Keeps ``renewGroup()`` of other sockets from interrupting a stream.
    package let activity = MembershipActivity()

    /// A membership not taken up yet.
    public init(
        group: SocketAddress, source: SocketAddress?, except blockedSource: SocketAddress? = nil,
        interfaceName: String?
    ) {
        self.blockedSource = blockedSource
        self.group = group
        self.source = source
        self.interfaceName = interfaceName
    }

    /// Joins, on the interface that has the name now.
    public mutating func join(_ socket: borrowing UDPSocket) throws(SystemCallError) {
        interfaceIndex = 0
        if let interfaceName { interfaceIndex = try NetworkInterface.named(interfaceName).index }
        try change(socket.number, isJoin: true)
        isJoined = true
        if interfaceName == nil { learnInterface(socket) }
        block(socket.number)
        MembershipTable.add(self, of: socket.number)
    }

    /// Finds out which interface the system chose: when the route leads elsewhere later, a second membership would bring
    /// everything twice. Where there is one already, another is refused.
    private mutating func learnInterface(_ socket: borrowing UDPSocket) {
        guard let likely = (try? Route(to: group))?.interfaceIndex, likely != 0 else { return }
        interfaceIndex = likely
        do { try change(socket.number, isJoin: true) } catch {
            if MulticastMembership.isHeld(error) { return }
        }
        try? change(socket.number, isJoin: false)
        interfaceIndex = 0
    }

    /// True when a membership was refused since the kernel has it already: a group's second one says the one, a source's
    /// the other.
    private static func isHeld(_ error: SystemCallError) -> Bool {
        error.errno == .addressInUse || error.errno == .addressNotAvailable
    }

    /// Leaves; routers stop the flow when nobody else listens.
    public mutating func leave(_ socket: borrowing UDPSocket) {
        MembershipTable.remove(self, of: socket.number)
        try? change(socket.number, isJoin: false)
        isJoined = false
    }

    /// Makes the host send a report although other sockets of this process are in the group too.
    package func renewGroup() { MembershipTable.renew(self, now: MonotonicClock.now) }

    /// True when another process is in the group on an interface other than loopback. Joining then sends no report.
    package var isHeldElsewhere: Bool {
        NetworkInterface.numbered(interfaceIndex)?.isLoopback == false
            && MembershipTable.isHeldElsewhere(self)
    }

    /// Leaves and joins again, on the interface that has the name or the route now. That sends a report if no other
    /// socket is in the group. False when the interface is not there now.
    public mutating func rejoin(_ socket: borrowing UDPSocket) -> Bool {
        leave(socket)
        return (try? join(socket)) != nil
    }

    /// Leaves and joins again on the same interface, wherever the route leads now. If that interface is down or unknown,
    /// this is ``rejoin(_:)``.
    package mutating func rejoinInPlace(_ socket: borrowing UDPSocket) -> Bool {
        guard interfaceName == nil, isJoined, interfaceIndex != 0, isInterfaceUp else {
            return rejoin(socket)
        }
        leave(socket)
        guard (try? change(socket.number, isJoin: true)) != nil else { return rejoin(socket) }
        isJoined = true
        block(socket.number)
        MembershipTable.add(self, of: socket.number)
        return true
    }

    /// Joins if the membership has gone, as it does with its interface, and leaves one that stands as it is:
    /// not a packet is missed. False when the interface is not there now.
    public mutating func confirm(_ socket: borrowing UDPSocket) -> Bool {
        if let interfaceName {
            guard let index = try? NetworkInterface.named(interfaceName).index else { return false }
            if index != interfaceIndex { return rejoin(socket) }
        } else if !isJoined || interfaceIndex != 0 && !isInterfaceUp {
            return rejoin(socket)
        }
        do { try change(socket.number, isJoin: true) } catch {
            isJoined = MulticastMembership.isHeld(error)
            return isJoined
        }
        isJoined = true
        block(socket.number)
        MembershipTable.add(self, of: socket.number)
        return true
    }

    private var isInterfaceUp: Bool {
        (try? NetworkInterface.list())?.first { $0.index == interfaceIndex }?.isUp ?? false
    }

    /// Where the kernel cannot, more comes than was wanted.
    func block(_ number: Int32) {
        guard var blocked = blockedSource?.raw else { return }
        var group = group.raw
        _ = systemCall { clinux_block_source(number, &group, &blocked, interfaceIndex) }
    }

    func change(_ number: Int32, isJoin: Bool) throws(SystemCallError) {
        var group = group.raw
        let location = interfaceName.map { " on \($0)" } ?? ""
        let origin = source.map { " from \($0.host)" } ?? ""
        if var source = source?.raw {
            try check("cannot join \(self.group.host)\(origin)\(location)") {
                clinux_group_change(number, &group, &source, interfaceIndex, isJoin ? 1 : 0)
            }
        } else {
            let result = systemCall {
                clinux_group_change(number, &group, nil, interfaceIndex, isJoin ? 1 : 0)
            }
            if result >= 0 { return }
            let errno = Errno(-result)
            let hint =
                interfaceName == nil && errno == .noDevice
                ? "no route leads there: name an interface, as in ?interface=eth0" : ""
            throw SystemCallError("cannot join \(self.group.host)\(location)", errno, hint: hint)
        }
    }
}
