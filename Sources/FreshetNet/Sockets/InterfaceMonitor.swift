import CLinux

/// Tells when interfaces, their addresses or routes come and go (rtnetlink), so that sockets can follow.
///
/// Where a host does not let a program hear of that (a service that may use the internet's protocols alone), nothing is
/// ever reported: a stream is not worth less for it than it was.
public struct InterfaceMonitor: ~Copyable {
    private let descriptor: Descriptor?
    /// The descriptor to watch for reading; -1 where nothing is told.
    public let number: Int32

    /// A monitor from now on; of routes too when asked, which change all the time on a big router.
    public init(hasRoutes: Bool = false) {
        number = max(-1, clinux_interface_monitor(hasRoutes ? 1 : 0))
        descriptor = number < 0 ? nil : Descriptor(taking: number)
    }

    /// Reads what waits; true when something changed since the last time. At most 64 messages a call.
    public func drain() -> Bool {
        var hasChanged = false
        if number < 0 { return false }
        for _ in 0..<64 {
            let result = systemCall { clinux_interface_monitor_read(number) }
            if result < 0 { break }
            if result > 0 { hasChanged = true }
        }
        return hasChanged
    }
}
