/// What a ``TreeNode`` counts.
public struct TreeTally: Equatable, Sendable {
    /// Packets that were new.
    public var receivedCount = 0
    /// Copies of packets that had come.
    public var duplicateCount = 0
    /// Times a parent fell silent.
    public var silenceCount = 0
    /// Times a new parent sent.
    public var moveCount = 0
    /// Times a loop was noticed, by path or by refusal.
    public var loopCount = 0
    /// Subscriptions and activations refused.
    public var refusedCount = 0
    /// Link messages that nobody should have sent: wrong token, cookie, admission token or form.
    public var rejectedCount = 0
    /// Link messages sent.
    public var sentCount = 0
    /// Their bytes, UDP and IP headers not counted.
    public var sentByteCount = 0
}
