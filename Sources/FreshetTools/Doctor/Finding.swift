/// One line of the doctor's report.
package struct Finding: Equatable, Sendable {
    /// How much it matters.
    package enum Severity: String, Sendable {
        /// A check that passed.
        case ok
        /// It may cost packets, or may be the cause.
        case warning
        /// It keeps the stream from arriving as it should.
        case problem
    }

    /// What is wrong.
    enum Cause: Sendable {
        case noRoute, interfaceDown, cannotListen, wrongInterface, wrongSource, wrongPort, reversePathFilter
        case firewall, silence, noQuerier, ttl, buffer, mtu, twoSenders, signature, loss, unprivileged
        case unknownHost, unreachable, wrongPin, refused, noStream, udpBlocked, nat, damage, timing, bursts,
            sharedMembership, rtcpBlocked, echo
    }

    /// How much it matters.
    package let severity: Severity
    /// `nil` for a check that passed.
    let cause: Cause?
    /// What was found.
    package let text: String
    /// What to do; `nil` for a check that passed.
    package let remedy: String?

    static func ok(_ text: String) -> Finding { Finding(severity: .ok, cause: nil, text: text, remedy: nil) }

    static func warning(_ cause: Cause, _ text: String, _ remedy: String) -> Finding {
        Finding(severity: .warning, cause: cause, text: text, remedy: remedy)
    }

    static func problem(_ cause: Cause, _ text: String, _ remedy: String) -> Finding {
        Finding(severity: .problem, cause: cause, text: text, remedy: remedy)
    }
}
