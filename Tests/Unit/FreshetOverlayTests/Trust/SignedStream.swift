import FreshetCore
import FreshetOverlay
import FreshetTrust
import FreshetWire

/// Makes the packets of a signed stream, and the configuration that verifies them at a fixed time.
struct SignedStream {
    /// The receivers' Unix time.
    static let now: UInt32 = 1_800_000_000

    private struct Verifier: SignatureVerifier {
        let key: SignerKey
        func digest(of packet: RawSpan) -> PacketDigest { key.digest(of: packet) }
        func isSigned(_ packet: RawSpan, digest: PacketDigest) -> Bool {
            key.isSigned(packet, digest: digest)
        }
        var unixSeconds: Int64 { Int64(SignedStream.now) }
    }

    let authentication: Authenticator.Configuration
    private let pair: KeyPair
    private let secret: StreamSecret
    private let pool = PacketPool(slotCount: 64)

    init(seed: UInt8 = 1) throws {
        let sodium = try Sodium()
        pair = KeyPair(seed: Array(repeating: seed, count: 32), sodium)
        secret = StreamSecret(Array(repeating: seed, count: 32), sodium)
        authentication = .init(Verifier(key: SignerKey(pair, sodium)), maximumAge: .seconds(300))
    }

    /// `rtp(number)` for each of `numbers`, signed `age` seconds ago in runs of 32. With `payload`, that is encrypted.
    func packets(_ numbers: Range<Int>, ssrc: UInt32 = 2, age: Int = 0, payload: ((Int) -> [UInt8])? = nil)
        -> [[UInt8]]
    {
        var signer = PacketSigner(pair, secret: payload == nil ? nil : secret)
        var run = PacketBatch(capacity: PacketSigner.runLimit)
        var signed: [[UInt8]] = []
        for number in numbers {
            guard var packet = pool.allocate() else { break }
            let plain = rtp(number, ssrc: ssrc)
            let bytes = payload.map { Array(plain.prefix(12)) + $0(number) } ?? plain
            packet.append(bytes.span.bytes)
            packet.info.extendedSequence = Int64(number)
            run.append(packet)
            guard run.isFull || number == numbers.last else { continue }
            signer.sign(&run, clock: UInt32(Int(SignedStream.now) - age))
            while let packet = run.popFirst() { signed.append(Array(packet.unsafeBytes)) }
        }
        return signed
    }

    /// The end packet with this number.
    func end(_ number: Int) -> [UInt8] {
        guard var packet = pool.allocate() else { return [] }
        var last = PacketInfo()
        (last.ssrc, last.extendedSequence) = (2, Int64(number - 1))
        PacketSigner(pair).makeEnd(&packet, after: last, payloadType: 33, clock: SignedStream.now)
        return Array(packet.unsafeBytes)
    }
}

extension NodeBench.Host {
    func count(_ counter: DetailCounter) -> Int { context.counters[counter] }

    var hasEnded: Bool { node.hasEnded }

    /// The numbers of the delivered packets, as the source counts them.
    var numbers: [Int] { delivered.map { Int($0.sourceSequence ?? -1) } }

    /// The notices since the last call.
    func takeNotices() -> [String] {
        var notices: [String] = []
        while let event = context.events.popFirst() {
            if case .notice(let text) = event { notices.append(text) }
        }
        return notices
    }
}
