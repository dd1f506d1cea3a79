import FreshetCore
import Glibc

/// An output that may block: writes the stream to a TCP server. It throws when the connection fails, and a channel then
/// makes a new stage.
struct TCPSendStage: Stage, ~Copyable {
    static let descriptor = StageDescriptor(
        name: "tcp-send", summary: "writes the stream to a TCP server", takes: .transportStream, gives: .none,
        parameters: [
            StageParameter("server", .text, default: nil, "IPV4-ADDRESS:PORT").declaring(.destination),
            StageParameter("login", .text, default: "", "a line to send before the stream").declaring(
                .secret),
        ],
        mayBlock: true,
        example: "loop-file path=in.ts ! tcp-send server=192.0.2.7:9000"
    ).declaring(.networkOutput)

    private let server: String
    private let login: String
    private let address: sockaddr_in
    private var connection: Int32 = -1

    init(arguments: StageArguments) throws(StageError) {
        address = try TCPSendStage.address(of: arguments.text("server"))
        server = arguments.text("server")
        login = arguments.text("login")
    }

    deinit {
        if connection >= 0 { close(connection) }
    }

    private static func address(of server: String) throws(StageError) -> sockaddr_in {
        let parts = server.split(separator: ":").map(String.init)
        var address = sockaddr_in()
        guard parts.count == 2, let port = UInt16(parts[1]),
            inet_pton(AF_INET, parts[0], &address.sin_addr) == 1
        else { throw .usage("tcp-send: server must be IPV4-ADDRESS:PORT, not '\(server)'") }
        address.sin_family = sa_family_t(AF_INET)
        address.sin_port = port.bigEndian
        return address
    }

    mutating func start(context: inout StageContext) throws(StageError) {
        connection = socket(AF_INET, Int32(SOCK_STREAM.rawValue | SOCK_CLOEXEC.rawValue), 0)
        // Without a timeout, a server that stalls would hold up the end of the program.
        var timeout = timeval(tv_sec: 5, tv_usec: 0)
        setsockopt(connection, SOL_SOCKET, SO_SNDTIMEO, &timeout, socklen_t(MemoryLayout<timeval>.size))
        let result = withUnsafeBytes(of: address) { bytes in
            connect(
                connection, bytes.assumingMemoryBound(to: sockaddr.self).baseAddress, socklen_t(bytes.count))
        }
        guard result == 0 else { throw failure("connect") }
        guard !login.isEmpty else { return }
        guard Array((login + "\n").utf8).withUnsafeBytes({ write($0) }) else { throw failure("log in") }
    }

    mutating func process(
        _ input: inout PacketBatch, into output: inout PacketBatch, context: inout StageContext
    ) throws(StageError) {
        while let packet = input.popFirst() {
            guard write(packet.unsafeBytes) else { throw failure("write") }
        }
    }

    /// Writes all of `bytes`; false if that fails.
    private func write(_ bytes: UnsafeRawBufferPointer) -> Bool {
        var rest = bytes
        while !rest.isEmpty {
            let count = send(connection, rest.baseAddress, rest.count, Int32(MSG_NOSIGNAL))
            guard count > 0 else { return false }
            rest = UnsafeRawBufferPointer(rebasing: rest[count...])
        }
        return true
    }

    private func failure(_ action: String) -> StageError {
        let reason = String(cString: strerror(errno))
        return .failure("cannot \(action) to \(server): \(reason)")
    }
}

@section("freshet_stages") @used
private let registration: StageRegistration = { register(TCPSendStage.self, in: $0) }
