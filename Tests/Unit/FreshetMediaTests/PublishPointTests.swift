import FreshetCore
import Synchronization
import Testing

@testable import FreshetMedia

@Suite struct PublishPointTests {
    private final class Log: Sendable {
        let lines = Mutex<[String]>([])
        let wakeCount = Atomic(0)
    }

    private let log = Log()
    private let point: PublishPoint

    init() throws {
        point = try PublishPoint(location: "publish:") { [log] _, line in
            log.lines.withLock { $0.append(line) }
        }
    }

    private func admit(sending bytes: [UInt8] = []) throws(PublishPoint.Refusal) -> Publisher {
        let publisher = try point.admit(.init(protocolName: "rtmp", address: "a:1", container: .flv)) {
            [log] in
            log.wakeCount.add(1, ordering: .relaxed)
        }
        bytes.withUnsafeBytes(publisher.write)
        return publisher
    }

    /// All bytes of the next publisher.
    private func readNext(timeout: Nanoseconds = .zero) throws -> [UInt8] {
        let (_, bytes) = try point.nextPublisher(timeout: timeout)
        var (all, piece) = ([UInt8](), [UInt8](repeating: 0, count: 1 << 16))
        while case let count = try piece.withUnsafeMutableBytes({ try bytes.read(into: $0) }), count > 0 {
            all += piece[..<count]
        }
        return all
    }

    @Test func `publishers that have left are read in turn, to their last byte`() throws {
        try admit(sending: [1, 2]).end()
        try admit(sending: [3]).end()
        #expect(try readNext() == [1, 2] && readNext() == [3])
        #expect(point.status.admittedCount == 2 && point.status.publisher == nil)
    }

    @Test func `a full publisher is alive, and its server is woken when it has been read`() throws {
        let publisher = try admit(sending: [UInt8](repeating: 1, count: Publisher.backPressureByteCount))
        #expect(publisher.isFull && publisher.silence == .zero)
        #expect(throws: PublishPoint.Refusal.busy("the RTMP publisher at a:1 is still sending")) {
            try admit()
        }
        let (_, bytes) = try point.nextPublisher(timeout: .zero)
        #expect(try bytes.isReady(within: 0))
        #expect(!publisher.isFull && log.wakeCount.load(ordering: .relaxed) == 1)
        withExtendedLifetime(bytes) {}
    }

    @Test func `a publisher that stays silent is disconnected`() throws {
        let publisher = try admit(sending: [1])
        #expect(try readNext(timeout: .milliseconds(20)) == [1] && publisher.isEnded)
        #expect(log.lines.withLock { $0.last }?.hasSuffix("was disconnected: nothing came for 20 ms") == true)
    }

    @Test func `bytes beyond the limit are counted, and logged once`() throws {
        let publisher = try admit(sending: [UInt8](repeating: 1, count: Publisher.dropByteCount))
        for _ in 0..<2 { [UInt8](repeating: 2, count: 188).withUnsafeBytes(publisher.writeOrDrop) }
        #expect(point.status.droppedByteCount == 376)
        #expect(log.lines.withLock { $0.count { $0.hasSuffix("dropping bytes") } } == 1)
    }

    @Test func `an interrupt ends the wait for a publisher`() throws {
        let scope = try InterruptScope()
        scope.request()
        scope.run { #expect(throws: StageError.self) { try point.nextPublisher(timeout: .zero) } }
    }

    @Test func `a publisher cannot send a playlist`() throws {
        let publisher = try point.admit(
            .init(protocolName: "srt", address: "a:1", container: .transportStream)
        ) {}
        Array("#EXTM3U\nclip.ts\n".utf8).withUnsafeBytes(publisher.write)
        publisher.end()
        var options = MediaInput.Options(location: "publish:")
        options.publishPoint = point
        let error = #expect(throws: StageError.self) { _ = try InputOpener(options).open() }
        #expect(error?.message == "the publisher has sent no MPEG-TS")
    }
}
