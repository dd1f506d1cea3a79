package import FreshetCore

/// Sends each packet once, in order, to every destination. A destination that fails costs the others nothing.
///
/// - A datagram that the kernel refuses is counted for its destination and skipped.
/// - A host that is switched off, or behind a slow link, fills the buffer of the socket that it shares with others. The
///   destinations of a full socket therefore move to several sockets on the same port, until that host is alone.
/// - A destination that falls behind the others loses the packets that have waited for ``timeout``. They are counted.
/// - If all destinations are behind, or the caller has a backlog, the queue fills and the caller waits (back-pressure).
///   Packets are then dropped only for a socket that has accepted nothing for ``timeout``.
///
/// The queue never waits: the caller flushes it again at ``retryDeadline``.
package final class SendQueue {
    /// Opens an unbound socket with the options of a channel.
    package typealias SocketOpener = () throws(SystemCallError) -> UDPSocket

    /// What went wrong for a destination.
    package enum Failure: Equatable {
        /// The kernel refused a datagram.
        case refused(Errno)
        /// Packets were dropped, because the kernel had no space for them in time.
        case congested
    }

    private static let retryInterval = Nanoseconds.microseconds(200)
    /// Into how many sockets a full one is split, and how many are added in all, at most.
    private static let splitLimit = 16
    private static let addedSocketLimit = 256
    /// Packets given up at each timeout while no destination accepts any.
    private static let stallDropCount = 48

    /// How long a packet may wait for space.
    private let timeout: Nanoseconds
    /// The caller cannot wait, so late packets are dropped even if all destinations are behind.
    private let isLive: Bool
    /// A socket that is somebody else's; -1 if the queue has its own.
    private let borrowed: Int32
    // Unchecked exclusivity here and below: a queue belongs to one stage on one thread.
    @exclusivity(unchecked) private var window = PacketWindow()
    @exclusivity(unchecked) private var messages = MessageList()
    @exclusivity(unchecked) private var fanOuts: [DatagramFanOut] = []
    /// By channel; `nil` where the socket is not split.
    private var openers: [SocketOpener?] = []
    /// The caller has had a backlog since the queue was last empty, so a packet's age says nothing about a destination.
    @exclusivity(unchecked) private var isBacklogged = false
    /// When to flush again; `nil` if nothing waits.
    @exclusivity(unchecked) package private(set) var retryDeadline: Instant?
    /// Datagrams dropped so far for want of space, of all destinations.
    @exclusivity(unchecked) package private(set) var droppedCount = 0

    /// A queue without destinations; see ``addChannel(_:to:reopen:)``.
    package init() {
        timeout = .milliseconds(50)
        isLive = false
        borrowed = -1
    }

    /// A relay's queue. It sends through the unconnected socket `number`, which is somebody else's and outlives it, and
    /// never asks its caller to wait. See ``setDestinations(_:now:)``.
    package init(through number: Int32) {
        timeout = .milliseconds(20)
        isLive = true
        borrowed = number
    }

    // MARK: Destinations

    /// Sends to `destinations` through `socket`, which is connected if there is only one. Channels are numbered from 0.
    package func addChannel(
        _ socket: consuming UDPSocket, to destinations: [SendDestination], reopen: SocketOpener? = nil
    ) {
        openers.append(reopen)
        let added = destinations.map(atEnd)
        fanOuts.append(fanOut(socket, to: added, channel: openers.count - 1))
    }

    /// Sends through `socket` from now on, which is like the channel's first. Refusals are reported afresh.
    package func replaceSocket(of channel: Int, by socket: consuming UDPSocket) {
        var destinations = fanOuts.filter { $0.channel == channel }.flatMap(\.destinations)
        for index in destinations.indices {
            destinations[index].firstError = nil
            destinations[index].hasReportedError = false
        }
        fanOuts.removeAll { $0.channel == channel }
        fanOuts.append(fanOut(socket, to: destinations, channel: channel))
    }

    /// A relay's queue sends to `addresses` from now on. Those that stay keep their place and their counts; new ones begin
    /// with the next packet.
    package func setDestinations(_ addresses: [SocketAddress], now: Instant) {
        precondition(borrowed >= 0, "the queue has sockets of its own")
        if addresses == destinations.map(\.address) { return }
        flush(now: now)
        var former = Dictionary(destinations.map { ($0.address, $0) }) { first, _ in first }
        let next = addresses.map { former.removeValue(forKey: $0) ?? atEnd(SendDestination($0)) }
        fanOuts =
            next.isEmpty ? [] : [DatagramFanOut(nil, number: borrowed, isConnected: false, next, channel: 0)]
        release(now: now)
    }

    /// A relay's queue sends to each destination from the address that `local` gives for it.
    package func setLocalAddresses(_ local: (SocketAddress) -> SocketAddress?) {
        for fanOut in fanOuts { fanOut.setLocalAddresses(local) }
    }

    private func atEnd(_ destination: SendDestination) -> SendDestination {
        var destination = destination
        destination.next = window.end
        return destination
    }

    private func fanOut(
        _ socket: consuming UDPSocket, to destinations: [SendDestination], channel: Int
    ) -> DatagramFanOut {
        let number = socket.number
        return DatagramFanOut(
            socket, number: number, isConnected: destinations.count == 1, destinations, channel: channel)
    }

    /// The destinations as they are now.
    package var destinations: [SendDestination] { fanOuts.flatMap(\.destinations) }

    /// The addresses that its sockets send from.
    package var localAddresses: [SocketAddress] { fanOuts.compactMap(\.localAddress) }

    // MARK: Sending

    /// True if no packet waits.
    package var isEmpty: Bool { window.isEmpty }
    /// How many packets can be appended before the oldest would be dropped.
    package var freeCount: Int { window.freeCount }

    /// Queues a share of `packet` for the next ``flush(hasBacklog:now:)``. A full queue is flushed first; if it stays
    /// full, its oldest packet is dropped.
    package func append(_ packet: borrowing Packet, now: Instant) {
        if fanOuts.isEmpty { return }
        if window.freeCount == 0 { flush(now: now) }
        if window.freeCount == 0 { drop(before: window.start &+ 1, now: now) }
        if window.isEmpty { isBacklogged = false }
        window.append(packet, now: now)
    }

    /// Sends what waits, as far as there is space. `hasBacklog` says that the caller is waiting for space in the queue.
    package func flush(hasBacklog: Bool = false, now: Instant) {
        if window.isEmpty { return }
        if hasBacklog { isBacklogged = true }
        var sentCount = 0
        var index = 0
        while index < fanOuts.count {
            if fanOuts[index].send(window, with: &messages, now: now) {
                sentCount &+= 1
            } else if split(index) {
                continue
            }
            index &+= 1
        }
        if sentCount == fanOuts.count {
            window.release(before: window.end)
            retryDeadline = nil
        } else {
            dropLate(isAnotherAhead: sentCount > 0, now: now)
        }
    }

    /// Drops what waits, and counts it.
    package func discard(now: Instant) { drop(before: window.end, now: now) }

    /// Sends one datagram out of turn, from the socket of `channel` that serves its host. Returns why the kernel
    /// refused it.
    package func send(_ bytes: RawSpan, to address: SocketAddress, channel: Int = 0) -> Errno? {
        var chosen: DatagramFanOut?
        for fanOut in fanOuts where fanOut.channel == channel {
            if chosen == nil || fanOut.destinations.contains(where: { $0.address.isSameHost(as: address) }) {
                chosen = fanOut
            }
        }
        return chosen?.send(bytes, to: address)
    }

    // MARK: Congestion

    /// Replaces the full fan-out at `index` by several; false if that is not possible.
    @inline(never)
    private func split(_ index: Int) -> Bool {
        let channel = fanOuts[index].channel
        let limit = min(SendQueue.splitLimit, SendQueue.addedSocketLimit + openers.count + 1 - fanOuts.count)
        guard borrowed < 0, limit > 1, let open = openers[channel], fanOuts[index].hasSeveralHosts else {
            return false
        }
        // Every socket on a port must agree before another can bind to it.
        for fanOut in fanOuts where fanOut.channel == channel { fanOut.sharePort(true) }
        defer { for fanOut in fanOuts where fanOut.channel == channel { fanOut.sharePort(false) } }
        guard let parts = fanOuts[index].split(into: limit, open: open) else {
            openers[channel] = nil
            return false
        }
        for part in parts { part.hasFailure = fanOuts[index].hasFailure }
        fanOuts.replaceSubrange(index...index, with: parts)
        return true
    }

    @inline(never)
    private func dropLate(isAnotherAhead: Bool, now: Instant) {
        var lateEnd = window.start
        if isLive || isAnotherAhead && !isBacklogged {
            while lateEnd < window.end, now - window.time(of: lateEnd) >= timeout { lateEnd &+= 1 }
        }
        for fanOut in fanOuts {
            var end = lateEnd
            if !isLive, let since = fanOut.blockedSince, now - since >= timeout {
                end = isAnotherAhead ? window.end : min(window.end, window.start &+ SendQueue.stallDropCount)
                if !isAnotherAhead { fanOut.blockedSince = now }
            }
            drop(before: end, at: fanOut)
        }
        release(now: now)
    }

    private func drop(before number: Int, now: Instant) {
        for fanOut in fanOuts { drop(before: number, at: fanOut) }
        release(now: now)
    }

    private func drop(before number: Int, at fanOut: DatagramFanOut) {
        for index in fanOut.destinations.indices where fanOut.destinations[index].next < number {
            droppedCount &+= number &- fanOut.destinations[index].next
            fanOut.destinations[index].drop(before: number)
            if !fanOut.destinations[index].hasReportedDrop { fanOut.hasFailure = true }
        }
    }

    /// Releases the packets that no destination waits for.
    private func release(now: Instant) {
        var oldest = window.end
        for fanOut in fanOuts {
            for destination in fanOut.destinations { oldest = min(oldest, destination.next) }
        }
        window.release(before: oldest)
        retryDeadline = window.isEmpty ? nil : now + SendQueue.retryInterval
    }

    // MARK: Failures

    /// Datagrams that the kernel refused so far, of all destinations.
    package var refusedCount: Int {
        var count = 0
        for fanOut in fanOuts {
            for destination in fanOut.destinations { count &+= destination.refusedCount }
        }
        return count
    }

    /// Reports each kind of failure once for each destination.
    package func takeFailures(_ report: (SocketAddress, Failure) -> Void) {
        for fanOut in fanOuts where fanOut.hasFailure {
            fanOut.hasFailure = false
            for (index, destination) in fanOut.destinations.enumerated() {
                if let errno = destination.firstError, !destination.hasReportedError {
                    fanOut.destinations[index].hasReportedError = true
                    report(destination.address, .refused(errno))
                }
                if destination.droppedCount > 0, !destination.hasReportedDrop {
                    fanOut.destinations[index].hasReportedDrop = true
                    report(destination.address, .congested)
                }
            }
        }
    }

    /// Reports how many datagrams the kernel has refused for each destination since the last call, and why.
    package func takeRefusals(_ report: (SocketAddress, Errno, Int) -> Void) {
        for fanOut in fanOuts {
            for (index, destination) in fanOut.destinations.enumerated() {
                let count = destination.refusedCount &- destination.reportedRefusedCount
                guard count > 0, let errno = destination.firstError else { continue }
                fanOut.destinations[index].reportedRefusedCount = destination.refusedCount
                report(destination.address, errno, count)
            }
        }
    }

    /// Reports how many datagrams each destination has missed since the last call, refused or dropped.
    package func takeDropped(_ report: (SocketAddress, Int) -> Void) {
        for fanOut in fanOuts {
            for (index, destination) in fanOut.destinations.enumerated() {
                let count = destination.refusedCount &+ destination.droppedCount
                fanOut.destinations[index].reportedCount = count
                if count > destination.reportedCount {
                    report(destination.address, count &- destination.reportedCount)
                }
            }
        }
    }
}
