import FreshetCore
import FreshetCoordinator
import Testing

struct ClusterStateTests {
    private let a = StreamDirectory.Registration(address: "a:1", lease: 1)
    private let b = StreamDirectory.Registration(address: "b:1", lease: 2)

    private func at(_ milliseconds: Int64) -> Instant { .zero + .milliseconds(milliseconds) }

    private func directory(_ owner: StreamDirectory.Registration?, revision: Int64 = 7) -> StreamDirectory {
        var directory = StreamDirectory()
        directory.coordinators = [a, b]
        directory.streams["news"] = owner.map { .init(owner: $0, revision: revision) }
        return directory
    }

    @Test("A coordinator directs its stream for less long than its lease lasts")
    func lease() {
        var state = ClusterState(address: "a:1")
        state.confirm(1, sent: at(1000), directory(a))
        #expect(state.route("news", now: at(4700)) == .here(revision: 7))
        #expect(state.route("news", now: at(4800)) == .suspended)
        #expect(state.route("sport", now: at(2000)) == .unassigned)
        state.confirm(1, sent: at(5000), directory(b))
        #expect(state.route("news", now: at(5000)) == .elsewhere("b:1"))
    }

    @Test("A stream of an earlier run at the same address is neither directed nor redirected")
    func earlierRun() {
        var state = ClusterState(address: "a:1")
        state.confirm(3, sent: at(1000), directory(a))
        #expect(state.route("news", now: at(1000)) == .suspended)
    }

    @Test("While one coordinator relies on another's promise, the other does not direct its stream")
    func promise() {
        var (first, second) = (ClusterState(address: "a:1"), ClusterState(address: "b:1"))
        first.confirm(1, sent: at(0), directory(a))
        second.confirm(2, sent: at(0), directory(a))
        #expect(second.promise(now: at(3000)).isEmpty)
        second.loseEtcd()
        #expect(second.promise(now: at(3500)) == [1, 2])
        first.notePromises(sent: at(3500))
        // etcd is back for the second alone, and has dropped the first's lease.
        second.confirm(2, sent: at(4100), directory(b, revision: 9))
        let routes = stride(from: Int64(4100), to: 7000, by: 50).map {
            [first.route("news", now: at($0)), second.route("news", now: at($0))]
        }
        #expect(routes.first == [.here(revision: 7), .suspended])
        #expect(routes.last == [.suspended, .here(revision: 9)])
        #expect(routes.allSatisfy { $0.contains(.suspended) })
    }

    @Test("Promises do not revive an expired lease")
    func expired() {
        var state = ClusterState(address: "a:1")
        state.confirm(1, sent: at(0), directory(a))
        state.loseLease()
        state.notePromises(sent: at(100))
        #expect(state.route("news", now: at(100)) == .suspended)
    }
}
