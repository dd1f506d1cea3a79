import FreshetCore
import FreshetEngine
import FreshetNet
import FreshetWire
import Testing

struct CoordinatorFilterTests {
    private func welcome(revision: Int64) -> [UInt8] {
        var welcome = WelcomeMessage()
        welcome.revision = revision
        welcome.coordinators = revision == 0 ? [] : ["b:7400", "no place"]
        return ControlMessage.welcome(welcome).text
    }

    @Test("An older revision is rejected, until etcd must have been set up again")
    func fence() {
        var filter = CoordinatorFilter()
        let watch = ControlVerdict.deliverAndWatch(
            others: [ControlEndpoint(host: "b", port: 7400)], timeout: .seconds(6))
        #expect(filter.read(welcome(revision: 9), now: .zero) == watch)
        for seconds: Int64 in [100, 129] {
            let verdict = filter.read(welcome(revision: 8), now: .zero + .seconds(seconds))
            #expect(verdict == .abandon("it is no longer in charge of this stream"))
        }
        #expect(filter.read(welcome(revision: 8), now: .zero + .seconds(130)) == watch)
        #expect(filter.read(welcome(revision: 0), now: .zero + .seconds(131)) == .deliver)
    }

    @Test("Only a leave that names an endpoint redirects")
    func redirect() {
        var (filter, leave) = (CoordinatorFilter(), LeaveMessage(reason: "go"))
        #expect(filter.read(ControlMessage.leave(leave).text, now: .zero) == .deliver)
        leave.elsewhere = "[::1]:7410"
        let verdict = filter.read(ControlMessage.leave(leave).text, now: .zero)
        #expect(verdict == .redirect(ControlEndpoint(host: "::1", port: 7410)))
    }
}
