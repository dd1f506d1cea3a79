import CFFmpeg
package import FreshetCore
import Glibc

/// An IP address as the two halves of an IPv6 one, with IPv4 mapped into it, and a port.
package typealias MappedAddress = (high: UInt64, low: UInt64, port: UInt16)

/// Decides on the callers of an ``SRTListener``. libsrt calls it on the thread that receives for all connections of an
/// address, so it must not wait.
package protocol SRTAccessControl: AnyObject, Sendable {
    /// Why the caller at `peer` is refused; `nil` admits it. The handshake may still fail afterwards.
    func rejection(of socket: SRTSocket, at peer: MappedAddress, streamID: String) -> SRTListener.Rejection?
    /// The handshake of this thread's last caller has failed, for `reason` if that is known.
    func handshakeFailed(reason: String?)
}

/// One SRT port for many callers, by the libsrt that FFmpeg uses. It stops listening when it is released.
package final class SRTListener: @unchecked Sendable {
    // Safe to share: libsrt locks its sockets and its epoll, and only one thread at a time uses `sockets`.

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
    private let port: SRTPort
    /// The listening socket of each address.
    private var sockets: [SRTSocket] = []

    /// Listens at `port`.
    package init(_ port: SRTPort, access: any SRTAccessControl) throws(StageError) {
        let owner = Owner(access)
        let log = SRTLog(listenerPort: port.address.port, onRefusal: access.handshakeFailed)
        let ask: csrt_access_control = { owner, number, peer, streamID in
            guard let owner, let streamID else { return Rejection.internalError.rawValue }
            let rejection = Unmanaged<Owner>.fromOpaque(owner).takeUnretainedValue().access.rejection(
                of: SRTSocket(number: number), at: (peer.high, peer.low, peer.port),
                streamID: String(cString: streamID))
            return rejection?.rawValue ?? 0
        }
        guard let listener = csrt_listener_create(ask, Unmanaged.passUnretained(owner).toOpaque()) else {
            throw .failure("cannot listen for SRT at \(port.name): libsrt has no epoll instance")
        }
        self.listener = listener
        self.owner = owner
        self.log = log
        self.port = port
        _ = try listen(on: port.handOver(), name: port.name)
    }

    deinit {
        for socket in sockets { socket.close() }
        csrt_listener_free(listener)
    }

    /// Listens at one more address of the same port, and returns its socket.
    package func listen(at address: MappedAddress, name: String) throws(StageError) -> SRTSocket {
        try listen(on: try port.bindBeside(address, name: name), name: name)
    }

    private func listen(on descriptor: Int32, name: String) throws(StageError) -> SRTSocket {
        var result: Int32 = 0
        try SRTLog.capture(in: log) { result = csrt_listen(listener, descriptor) }
        guard result >= 0 else { throw SRTPort.failure(-result, at: name) }
        sockets.append(SRTSocket(number: result))
        return SRTSocket(number: result)
    }

    /// Closes a socket that ``listen(at:name:)`` has returned.
    package func stopListening(_ socket: SRTSocket) {
        sockets.removeAll { $0 == socket }
        socket.close()
    }

    /// Runs `body`, and keeps what libsrt logs on this thread meanwhile from other inputs and outputs.
    package func withOwnLog(_ body: () -> Void) { try? SRTLog.capture(in: log, body) }

    /// The next connection whose handshake is complete.
    package func accept() -> SRTSocket? {
        for socket in sockets {
            let number = csrt_accept(socket.number)
            if number >= 0 { return SRTSocket(number: number) }
        }
        return nil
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
