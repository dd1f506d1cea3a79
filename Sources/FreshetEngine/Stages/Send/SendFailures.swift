internal import FreshetCore
internal import FreshetNet

/// Datagrams that the kernel refused, outside a stream's own queue. All are counted, and notices are rationed.
struct SendFailures {
    /// The least time between two notices.
    static let noticeInterval = Nanoseconds.seconds(10)
    /// Hosts remembered as reported.
    private static let hostLimit = 256

    /// Datagrams refused so far.
    private(set) var count = 0
    private var pending: (address: SocketAddress, errno: Errno)?
    private var reported: [SocketAddress: Errno] = [:]
    private var noticeDeadline = Instant.zero

    /// Records the outcome of a send to `address`; `nil` is success.
    @inline(__always)
    mutating func note(_ errno: Errno?, to address: SocketAddress, count: Int = 1) {
        guard let errno else { return }
        self.count &+= count
        if reported[address.with(port: 0)] != errno { pending = (address, errno) }
    }

    /// The notice that is due: one for each host and cause, unless `isKnown` says that the host was reported elsewhere.
    mutating func takeNotice(now: Instant, isKnown: (SocketAddress) -> Bool = { _ in false }) -> String? {
        guard let (address, errno) = pending, now >= noticeDeadline else { return nil }
        pending = nil
        if reported.count >= SendFailures.hostLimit { reported.removeAll() }
        reported[address.with(port: 0)] = errno
        if isKnown(address) { return nil }
        noticeDeadline = now + SendFailures.noticeInterval
        let hint = errno == .notPermitted ? "; this host's firewall blocks it" : ""
        return "cannot send to \(address): \(errno)\(hint)"
    }
}
