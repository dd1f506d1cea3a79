import FreshetCore
import FreshetWire

/// Checks a child's cookie and admission token. It keeps no state for an address that has not been admitted.
struct ChildAdmission {
    private let cookies: CookieMaker
    /// The address that used each admission token. The key is its tag, since serials restart with the coordinator.
    private var tokenOwners: [UInt64: PeerAddress] = [:]
    private var tokenOrder: [UInt64] = []

    init(random: inout PRNG) { cookies = CookieMaker(key: SipKey(low: random.next(), high: random.next())) }

    func sendCookie(nonce: UInt64, to address: PeerAddress, in state: inout TreeNodeState) {
        guard state.position.epoch != 0, !state.membership.isLeaving else { return }
        let cookie = cookies.cookie(for: address, nonce: nonce, now: state.now)
        state.send(.cookie(nonce: nonce, cookie: cookie), to: address)
    }

    /// Why `request` is not authorised; `nil` if it is.
    func refusal(of request: Subscription, from address: PeerAddress, in state: borrowing TreeNodeState)
        -> Refusal.Reason?
    {
        let (admissionToken, key, member) = (
            request.admissionToken, state.membership.admissionKey, state.membership.member
        )
        // Either the coordinator's handshake or the cookie proves the address.
        guard
            admissionToken.vouches(for: address, key: key)
                || cookies.accepts(request.cookie, from: address, nonce: request.nonce, now: state.now)
        else { return .cookie }
        guard admissionToken.isGenuine(key: key), admissionToken.parent == member,
            admissionToken.epoch == state.position.epoch,
            admissionToken.child != member, admissionToken.child != .none,
            request.stripes.isSubset(of: admissionToken.allowedStripes),
            (-2...2).contains(Int32(bitPattern: state.membership.keyPeriod &- admissionToken.keyPeriod))
        else { return .admissionToken }
        // An admission token that is in use at another address has been replayed.
        guard let owner = tokenOwners[admissionToken.tag], owner != address,
            let link = state.links.link(to: owner),
            let heardAt = state.links[link]?.down?.heardAt
        else { return nil }
        return state.now - heardAt < state.configuration.pingInterval * 2 ? .admissionToken : nil
    }

    /// Remembers who used `admissionToken`, for at least the last `limit` tokens.
    mutating func noteUse(of admissionToken: AdmissionToken, by address: PeerAddress, limit: Int) {
        if tokenOwners.updateValue(address, forKey: admissionToken.tag) != nil { return }
        tokenOrder.append(admissionToken.tag)
        guard tokenOrder.count > 2 * limit else { return }
        for tag in tokenOrder.prefix(limit) { tokenOwners[tag] = nil }
        tokenOrder.removeFirst(limit)
    }
}
