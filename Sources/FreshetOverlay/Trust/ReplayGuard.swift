internal import FreshetCore
internal import FreshetWire

/// Distinguishes the current packets of a signed stream from old ones that somebody replays.
///
/// It goes by the signed SSRC, number and clock alone, so no change of sender or epoch makes it forget.
struct ReplayGuard: ~Copyable {
    /// Half the range of the 16-bit numbers: an older packet could be taken for a future one.
    private static let windowCount = 32_768
    /// Copies of a packet come soon after it. Later, in a pause, one would look like a restart of the source.
    private static let copyLimit = Nanoseconds.seconds(1)

    /// A standby's packets may come this far out of order.
    private static let standbySlack: Int64 = 512
    /// Two clocks that differ by so many seconds or fewer agree.
    private static let clockTolerance: Int64 = 5

    /// How far another stream than the delivered one has come.
    private struct Mark {
        var ssrc: UInt32
        var sequence: Int64
        var clock: UInt32

        func isPast(_ signed: SignatureExtension) -> Bool {
            signed.ssrc == ssrc && signed.sequence <= sequence && signed.clock <= clock
        }
    }

    /// The stream whose packets are delivered.
    private(set) var ssrc: UInt32?
    /// The stream that a coordinator has named, and how far that had come.
    var announced: (ssrc: UInt32, highest: Int64)?
    private var window = ReceivedWindow(packetCount: ReplayGuard.windowCount)
    private var newestClock: UInt32 = 0
    private var lastNew = Instant.zero
    /// The stream that was delivered before this one.
    private var former: Mark?
    /// A stream that has run beside this one. Sources sign ahead in bursts, so its clock is now ahead and now behind.
    private var standby: Mark?

    /// True when a packet with `signed` must not be taken from a sender in `role`. `ownClock` is this host's Unix time.
    func isReplay(
        _ signed: SignatureExtension, role: Authenticator.Role, now: Instant,
        ownClock: @autoclosure () -> Int64
    ) -> Bool {
        if let announced, announced.ssrc == signed.ssrc, isTooOld(signed, behind: announced.highest) {
            return true
        }
        guard signed.ssrc == ssrc, let highest = window.highest else {
            guard announced == nil else { return false }
            return former?.isPast(signed) == true || standby?.isPast(signed) == true
                || signed.clock < newestClock && signed.ssrc != standby?.ssrc
                    && !isCorrected(signed, ownClock: ownClock())
        }
        if signed.sequence > highest { return signed.clock < newestClock }
        if isRestart(signed) { return false }
        return role == .stranger || isTooOld(signed, behind: highest)
            || role != .parent && contains(signed) && now - lastNew >= ReplayGuard.copyLimit
    }

    /// True when the source's clock was ahead of this host's, and agrees with it in the packet with `signed`.
    private func isCorrected(_ signed: SignatureExtension, ownClock: Int64) -> Bool {
        Int64(newestClock) - ownClock > ReplayGuard.clockTolerance
            && abs(Int64(signed.clock) - ownClock) <= ReplayGuard.clockTolerance
    }

    /// By how many seconds the packet with `signed` is older than the newest one; `nil` if it is not.
    func lag(of signed: SignatureExtension) -> UInt32? {
        signed.clock < newestClock ? newestClock - signed.clock : nil
    }

    /// An authentic packet that is no replay has come, whether or not it will be delivered.
    mutating func see(_ signed: SignatureExtension) {
        guard let ssrc, signed.ssrc != ssrc else { return }
        let sequence = signed.sequence &- ReplayGuard.standbySlack
        if let standby, standby.ssrc == signed.ssrc, standby.sequence > sequence,
            standby.clock >= signed.clock
        {
            return
        }
        standby = Mark(ssrc: signed.ssrc, sequence: sequence, clock: signed.clock)
    }

    /// True when the packet with `signed` has been delivered.
    func contains(_ signed: SignatureExtension) -> Bool {
        signed.ssrc == ssrc && !isRestart(signed) && window.contains(signed.sequence)
    }

    /// True when the packet with `signed` is the first of another run of a source.
    func beginsStream(_ signed: SignatureExtension) -> Bool { signed.ssrc != ssrc || isRestart(signed) }

    /// Remembers an authentic packet; false when it has come before.
    mutating func insert(_ signed: SignatureExtension, now: Instant) -> Bool {
        if beginsStream(signed) {
            if let ssrc, let highest = window.highest {
                former = Mark(ssrc: ssrc, sequence: highest, clock: newestClock)
            }
            standby = nil
            window.removeAll()
            (ssrc, newestClock) = (signed.ssrc, signed.clock)
        }
        guard window.insert(signed.sequence) else { return false }
        newestClock = max(newestClock, signed.clock)
        lastNew = now
        return true
    }

    /// Within a stream a later clock never has an earlier number: this source has a fixed SSRC, and has restarted.
    private func isRestart(_ signed: SignatureExtension) -> Bool {
        signed.clock > newestClock && signed.sequence <= window.highest ?? .min
    }

    private func isTooOld(_ signed: SignatureExtension, behind highest: Int64) -> Bool {
        signed.sequence <= highest &- Int64(ReplayGuard.windowCount)
    }
}
