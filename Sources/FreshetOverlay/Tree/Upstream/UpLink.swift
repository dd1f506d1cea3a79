import FreshetCore
import FreshetWire

/// The child's side of a link: the handshake with one parent or backup, its retries, and PINGs.
///
///     hello --COOKIE--> subscribing --ACCEPT--> open
///       ^----REFUSE(cookie)---'
///
/// With an admission token that vouches for its host, the child starts at SUBSCRIBE with a cookie of its own. A parent that
/// sees it at another host answers with a COOKIE.
struct UpLink {
    enum Phase { case hello, subscribing, open }

    private(set) var phase = Phase.hello
    let nonce: UInt64
    private var cookie: UInt64 = 0
    private(set) var admissionToken: AdmissionToken
    /// The stripes that the parent should send, and those that it has agreed to.
    private(set) var wanted: StripeSet = []
    private(set) var accepted: StripeSet = []
    private var fromSequence: Int64 = 0
    private var fromKeyframe = false
    /// A request is to be sent without waiting for the retry.
    private(set) var hasNewRequest = true
    var retryDeadline: Instant?
    private(set) var tryCount = 0
    var heardAt: Instant
    var pingedAt: Instant
    /// The parent is in this member's site.
    var isInSite = false
    private var unansweredPing: Instant?

    init(admissionToken: AdmissionToken, random: inout PRNG, now: Instant) {
        (self.admissionToken, nonce, heardAt, pingedAt) = (admissionToken, random.next(), now, now)
        if admissionToken.vouch != 0 { (phase, cookie) = (.subscribing, random.next()) }
    }

    var token: UInt32 { UInt32(truncatingIfNeeded: cookie) }

    /// Subscribes again if `admissionToken` is new. If the cookie has expired, the parent refuses and the handshake
    /// restarts.
    mutating func renew(_ admissionToken: AdmissionToken) {
        if admissionToken == self.admissionToken { return }
        (self.admissionToken, tryCount, hasNewRequest) = (admissionToken, 0, true)
        if phase == .open { phase = .subscribing }
    }

    /// Adds `stripe` to the next request; false if that has to wait for a COOKIE.
    mutating func want(_ stripe: Int, from sequence: Int64, fromKeyframe: Bool) -> Bool {
        // One request has one start, so the stripe that is furthest behind sets it.
        let isAlone = wanted.subtracting(accepted).isSubset(of: StripeSet(stripe))
        fromSequence = isAlone ? sequence : min(sequence, fromSequence)
        self.fromKeyframe = fromKeyframe
        wanted.insert(StripeSet(stripe))
        if phase == .hello, retryDeadline != nil { return false }
        (tryCount, hasNewRequest) = (0, true)
        return true
    }

    mutating func withdraw(_ stripes: StripeSet) {
        wanted.subtract(stripes)
        accepted.subtract(stripes)
    }

    mutating func forgetAcceptance(of stripe: Int) { accepted.remove(StripeSet(stripe)) }

    /// The packets before `sequence` are not wanted any more.
    mutating func skip(to sequence: Int64) {
        fromSequence = max(fromSequence, sequence)
        fromKeyframe = false
    }

    mutating func forgetSequence() { fromSequence = 0 }

    /// The request to send now; `nil` if all is agreed. Sets ``retryDeadline``.
    mutating func nextRequest(retryInterval: Nanoseconds, now: Instant) -> LinkMessage? {
        hasNewRequest = false
        let missing = wanted.subtracting(accepted)
        if phase == .open, missing.isEmpty {
            (retryDeadline, tryCount) = (nil, 0)
            return nil
        }
        retryDeadline = now + retryInterval.doubled(times: phase == .open ? 0 : min(tryCount, 4))
        tryCount += 1
        switch phase {
        case .hello: return .hello(nonce: nonce)
        case .subscribing:
            return .subscribe(
                Subscription(
                    cookie: cookie, nonce: nonce, stripes: wanted.intersection(admissionToken.allowedStripes),
                    fromSequence: fromSequence, fromKeyframe: fromKeyframe, admissionToken: admissionToken))
        case .open:
            return .activate(
                token: token, Activation(nonce: nonce, stripes: missing, fromSequence: fromSequence))
        }
    }

    func hasExceeded(retryLimit: Int) -> Bool { tryCount > (phase == .open ? 3 : 1) * retryLimit }

    /// True for a COOKIE or ACCEPT of this handshake.
    func isAnswered(by message: LinkMessage) -> Bool {
        switch message {
        case .cookie(let nonce, _): nonce == self.nonce
        case .accept(let token, let acceptance): token == self.token && acceptance.nonce == nonce
        default: false
        }
    }

    /// False if no COOKIE is expected.
    mutating func noteCookie(_ cookie: UInt64, nonce: UInt64, now: Instant) -> Bool {
        guard nonce == self.nonce,
            phase == .hello || phase == .subscribing && admissionToken.vouch != 0 && cookie != self.cookie
        else { return false }
        (self.cookie, phase, tryCount, heardAt) = (cookie, .subscribing, 0, now)
        return true
    }

    /// False if `acceptance` is not of this handshake.
    mutating func note(_ acceptance: Acceptance, now: Instant) -> Bool {
        guard acceptance.nonce == nonce, phase != .hello else { return false }
        (phase, accepted, tryCount, heardAt) = (.open, acceptance.stripes, 0, now)
        if wanted.isSubset(of: accepted) { retryDeadline = nil }
        return true
    }

    mutating func restartHandshake() { phase = .hello }

    mutating func noteRefused(_ stripes: StripeSet) {
        wanted.subtract(stripes)
        retryDeadline = nil
    }

    mutating func nextPing(now: Instant) -> LinkMessage {
        (pingedAt, unansweredPing) = (now, now)
        return .ping(token: token, stamp: UInt64(bitPattern: now.nanoseconds))
    }

    /// Returns the RTT; `nil` unless `stamp` is that of the last PING.
    mutating func notePong(stamp: UInt64, now: Instant) -> Nanoseconds? {
        guard let sent = unansweredPing, UInt64(bitPattern: sent.nanoseconds) == stamp else { return nil }
        (unansweredPing, heardAt) = (nil, now)
        return now - sent
    }
}
