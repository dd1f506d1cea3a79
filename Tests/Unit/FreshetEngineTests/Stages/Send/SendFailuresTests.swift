import FreshetCore
import FreshetNet
import Testing

@testable import FreshetEngine

@Suite struct SendFailuresTests {
    @Test func `every refusal is counted, and each host is reported once, at a limited rate`() {
        let (first, second) = (
            SocketAddress("192.0.2.1", port: 5005)!, SocketAddress("192.0.2.2", port: 5005)!
        )
        var failures = SendFailures()
        var notices: [String] = []
        for tick in Int64(0)..<30 {
            failures.note(nil, to: first)
            if tick > 0 { failures.note(.networkUnreachable, to: second) }
            failures.note(.notPermitted, to: first)
            if let notice = failures.takeNotice(now: .zero + .seconds(tick)) {
                notices.append("\(tick): \(notice)")
            }
        }
        #expect(failures.count == 59)
        #expect(
            notices == [
                "0: cannot send to 192.0.2.1:5005: Operation not permitted; this host's firewall blocks it",
                "10: cannot send to 192.0.2.2:5005: Network is unreachable",
            ])
    }
}
