/// Why a sender that stays has nothing to send. The raw values are sent.
package enum InputAbsence: String, Sendable {
    /// Its input has ended in order, and it waits for the next stream.
    case ended
    /// Its input has broken off.
    case away

    /// What `heartbeat` says; `nil` while its sender has an input.
    package init?(_ heartbeat: Heartbeat) {
        guard !heartbeat.flags.isDisjoint(with: [.hasInputEnded, .isInputAway]) else { return nil }
        self = heartbeat.flags.contains(.isInputAway) ? .away : .ended
    }

    /// How a heartbeat says it.
    package var flag: Heartbeat.Flags { self == .away ? .isInputAway : .hasInputEnded }
}
