import FreshetCore
import Testing

@testable import FreshetNet

@Suite struct SubscriptionTableTests {
    private final class Source: HTTPSubscriber, ConnectionOwner {
        var signal: StreamSignal?
        let ownSignal: StreamSignal? = StreamSignal(.immediate)

        func closed(_ connection: SocketConnection) {}
    }

    @Test func `a chunk resumes only its own subscribers, and batching delays nothing else`() throws {
        let table = SubscriptionTable(inbox: try LoopInbox(), streamInterval: .zero)
        let listener = try TCPListener(.loopback(.ipv4, port: 0), port: 0)
        let socket = try TCPConnection(to: .loopback(.ipv4, port: UInt16(listener.port)), from: nil)
        let channels = [StreamSignal(.chunks), StreamSignal(.chunks)]
        let sources = (0..<4).map { _ in Source() }
        let connections = sources.enumerated().map { index, source in
            source.signal = channels[index % 2]
            return SocketConnection(
                id: UInt64(index), Transport(socket, .server(nil), buffers: LoopBuffers()),
                HTTPConnection(HTTPConnection.Settings(), at: .zero), owner: source, subscriber: source)
        }
        func resumed(at milliseconds: Int64) -> [UInt64] {
            var ids: [UInt64] = []
            _ = table.resumeDue(at: .zero + .milliseconds(milliseconds), batchInterval: .milliseconds(100)) {
                ids.append($0.id)
            }
            return ids.sorted()
        }
        #expect(connections.map(table.update) == [true, true, true, true] && table.viewerCount == 4)
        for _ in 0..<3 { channels[0].raise() }
        #expect(resumed(at: 1000) == [0, 2])
        sources[2].signal = channels[1]
        #expect(connections.map(table.update) == [false, false, true, false])
        channels[1].raise()
        sources[0].ownSignal?.raise()
        #expect([1001, 1099, 1100, 2000].map(resumed) == [[0], [], [1, 2, 3], []])
        for connection in connections { connection.close() }
        #expect(!connections.map(table.update).contains(true) && table.viewerCount == 0)
    }
}
