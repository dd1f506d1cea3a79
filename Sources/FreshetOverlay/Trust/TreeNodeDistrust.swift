internal import FreshetCore
internal import FreshetWire

extension TreeNode {
    /// The neighbour at `address` sends forged packets: in each stripe that it feeds, a backup is called and the
    /// coordinator gets a complaint. It stays the parent until another sends: its authentic packets are better than none.
    /// - Returns: Whether it feeds any stripe.
    mutating func distrust(_ address: PeerAddress, now: Instant) -> Bool {
        guard let link = link(to: address), finalSequence == nil else { return false }
        self.now = now
        var isFeeding = false
        for stripe in stripes.indices {
            let candidate = stripes[stripe].candidate
            guard candidate == link || stripes[stripe].parent == link else { continue }
            isFeeding = true
            if candidate >= 0, candidate != link { continue }
            // In a handover, packets of the old parent do not call the move off.
            callBackup(stripe, reason: .handover)
            // A move for silence is a complaint. Without a backup, `starving` has just been one.
            stripes[stripe].reason = stripes[stripe].candidate >= 0 ? .silence : nil
        }
        return isFeeding
    }
}
