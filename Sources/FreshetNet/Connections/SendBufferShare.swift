/// Keeps one socket's send buffer within a budget that all sockets of a server share.
///
/// The kernel grows the buffer with the path's bandwidth-delay product, up to `net.ipv4.tcp_wmem`. A size that is set by
/// hand could not pass `net.core.wmem_max`, so the size is fixed only while the budget is spent.
struct SendBufferShare {
    /// What to do with the socket's buffer.
    enum Change: Equatable {
        case fix(byteCount: Int)
        case release
    }

    /// What each socket may hold beside the budget.
    static let baseByteCount = 512 << 10
    /// The kernel is asked after so many bytes.
    static let stepByteCount = 128 << 10

    private let share: ByteBudget.Share
    private var uncheckedByteCount = 0
    private var isFixed = false

    init(of budget: ByteBudget) { share = ByteBudget.Share(of: budget) }

    /// The kernel has taken `byteCount` more bytes, and has `queued` bytes that are unsent or unacknowledged.
    mutating func noteSent(_ byteCount: Int, queued: @autoclosure () -> Int) -> Change? {
        uncheckedByteCount += byteCount
        guard uncheckedByteCount >= Self.stepByteCount else { return nil }
        uncheckedByteCount = 0
        let fits = share.resize(to: max(0, queued() + Self.stepByteCount - Self.baseByteCount))
        guard fits == isFixed else { return nil }
        isFixed = !fits
        return fits ? .release : .fix(byteCount: Self.baseByteCount + share.byteCount)
    }
}
