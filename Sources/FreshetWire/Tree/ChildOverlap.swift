public import FreshetCore

/// How far a parent may exceed its child limit during a move.
public enum ChildOverlap {
    /// How long a new child and the one that it replaces may both be served.
    public static let overlapInterval = Nanoseconds.seconds(1)

    /// Stripes beyond `limit` that may be sent meanwhile.
    public static func overlap(of limit: Int) -> Int { limit > 0 ? max(1, limit / 4) : 0 }
}
