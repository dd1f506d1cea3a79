import CFFmpeg
package import FreshetCore
import Glibc
import Synchronization

/// A bound UDP socket for an ``SRTListener``. Opening it can fail, so a reload does that before it changes anything.
package final class SRTPort: Sendable {
    let address: MappedAddress
    /// What messages call it.
    let name: String
    private let descriptor: Int32
    private let inode: ino_t?
    /// libsrt owns the descriptor.
    private let isHandedOver = Atomic(false)

    /// Opens `address`; `::` also takes IPv4. It may overlap with the address of the `replaced` port, which is still open.
    package init(at address: MappedAddress, scope: UInt32, name: String, replacing replaced: SRTPort?)
        throws(StageError)
    {
        _ = try FFmpeg.load()
        var message = [CChar](repeating: 0, count: 512)
        guard csrt_load(&message, message.count) == 0 else {
            throw .failure("cannot listen for SRT: \(String(terminated: message))")
        }
        let descriptor = csrt_bind(csrt_address(address), scope, replaced?.descriptor ?? -1, true)
        guard descriptor >= 0 else { throw SRTPort.failure(-descriptor, at: name) }
        self.address = address
        self.name = name
        self.descriptor = descriptor
        inode = SRTPort.inode(of: descriptor)
    }

    deinit {
        if !isHandedOver.load(ordering: .relaxed) { close(descriptor) }
    }

    /// False once libsrt has closed the socket, which may be seconds after its listener has ended.
    package var isOpen: Bool { SRTPort.inode(of: descriptor) == inode }

    func handOver() -> Int32 {
        isHandedOver.store(true, ordering: .relaxed)
        return descriptor
    }

    /// A socket for another `address` with the same port.
    func bindBeside(_ address: MappedAddress, name: String) throws(StageError) -> Int32 {
        let result = csrt_bind(csrt_address(address), 0, descriptor, false)
        guard result >= 0 else { throw SRTPort.failure(-result, at: name) }
        return result
    }

    static func failure(_ code: Int32, at name: String) -> StageError {
        let hint = code == EADDRINUSE ? ": another program listens there; choose another port" : ""
        return .failure("cannot listen for SRT at \(name): \(String(cString: strerror(code)))\(hint)")
    }

    private static func inode(of descriptor: Int32) -> ino_t? {
        var status = stat()
        return fstat(descriptor, &status) == 0 ? status.st_ino : nil
    }
}

extension csrt_address {
    fileprivate init(_ address: MappedAddress) {
        self.init(high: address.high, low: address.low, port: address.port)
    }
}
