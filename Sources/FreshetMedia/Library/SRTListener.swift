import CFFmpeg
package import FreshetCore
import Glibc

/// An IP address as the two halves of an IPv6 one, with IPv4 mapped into it, and a port.
package typealias MappedAddress = (high: UInt64, low: UInt64, port: UInt16)

/// Decides on the callers of an ``SRTListener``. libsrt calls it on the thread that receives for all connections, so it
/// must not wait.
package protocol SRTAccessControl: AnyObject, Sendable {
    /// Why the caller at `peer` is refused; `nil` admits it. The handshake may still fail afterwards.
    func rejection(of socket: SRTSocket, at peer: MappedAddress, streamID: String) -> SRTListener.Rejection?
    /// The handshake of the last caller has failed, for `reason` if that is known.
    func handshakeFailed(reason: String?)
}

/// One SRT port for many callers, by the libsrt that FFmpeg uses. It stops listening when it is released.
package final class SRTListener: @unchecked Sendable {
    // Safe to share: libsrt locks its sockets and its epoll.

    /// The reject reasons of SRT's access control guidelines.
    package enum Rejection: Int32, Sendable {
        case badRequest = 1400
        case overload = 1402
        case forbidden = 1403
        case notFound = 1404
        case badMode = 1405
        case conflict = 1409
        case unsupportedMedia = 1415
        case internalError = 1500
        case unavailable = 1503
    }

    private final class Owner {
        let access: any SRTAccessControl
        init(_ access: any SRTAccessControl) { self.access = access }
    }

    private let listener: OpaquePointer
    private let owner: Owner
    private let log: SRTLog

    /// Listens at `address`, which messages call `name`. `::` also takes IPv4.
    package init(at address: MappedAddress, scope: UInt32, name: String, access: any SRTAccessControl)
        throws(StageError)
    {
        _ = try FFmpeg.load()
        var message = [CChar](repeating: 0, count: 512)
        guard csrt_load(&message, message.count) == 0 else {
            throw .failure("cannot listen for SRT: \(FFmpeg.text(message))")
        }
        let owner = Owner(access)
        let log = SRTLog(listenerPort: address.port, onRefusal: access.handshakeFailed)
        let ask: csrt_access_control = { owner, number, peer, streamID in
            guard let owner, let streamID else { return Rejection.internalError.rawValue }
            let rejection = Unmanaged<Owner>.fromOpaque(owner).takeUnretainedValue().access.rejection(
                of: SRTSocket(number: number), at: (peer.high, peer.low, peer.port),
                streamID: String(cString: streamID))
            return rejection?.rawValue ?? 0
        }
        var (opened, code): (OpaquePointer?, Int32) = (nil, 0)
        try SRTLog.capture(in: log) {
            opened = csrt_listen(
                csrt_address(high: address.high, low: address.low, port: address.port), scope, ask,
                Unmanaged.passUnretained(owner).toOpaque(), &code)
        }
        guard let opened else {
            let hint = code == EADDRINUSE ? ": another program listens there; choose another port" : ""
            throw .failure("cannot listen for SRT at \(name): \(String(cString: strerror(code)))\(hint)")
        }
        (listener, self.owner, self.log) = (opened, owner, log)
    }

    deinit { csrt_listener_close(listener) }

    /// Runs `body`, and keeps what libsrt logs on this thread meanwhile from other inputs and outputs.
    package func withOwnLog(_ body: () -> Void) { try? SRTLog.capture(in: log, body) }

    /// The next connection whose handshake is complete.
    package func accept() -> SRTSocket? {
        let number = csrt_accept(listener)
        return number < 0 ? nil : SRTSocket(number: number)
    }

    /// Adds `socket` to those that ``forEachReady(_:)`` reports, or removes it. One that was broken before is not
    /// reported.
    package func watch(_ socket: SRTSocket, _ isWatched: Bool) {
        csrt_watch(listener, socket.number, isWatched)
    }

    /// Calls `body` with watched sockets that have a message or are broken; false when there is none.
    package func forEachReady(_ body: (SRTSocket) -> Void) -> Bool {
        withUnsafeTemporaryAllocation(of: Int32.self, capacity: 256) { numbers in
            let count = Int(csrt_ready(listener, numbers.baseAddress, Int32(numbers.count)))
            for number in numbers[..<count] { body(SRTSocket(number: number)) }
            return count > 0
        }
    }
}
