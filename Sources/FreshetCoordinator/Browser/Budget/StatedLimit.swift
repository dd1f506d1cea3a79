internal import FreshetCore

/// The rate that the operator allows a site's feeds, in bytes a second.
struct StatedLimit {
    /// When a stream's rate has risen above the limit, new feeds leave a tenth of that free for so long. A page's picture
    /// would otherwise come and go with each change of the rate.
    private static let marginTime = Nanoseconds.seconds(30)

    /// `nil` where none is stated.
    var rate: Int?
    private var marginDeadline = Instant.zero

    /// What the feeds may use.
    var maximum: Int { rate ?? .max }

    /// Notes what the lasting feeds use.
    mutating func note(load: Int, at now: Instant) {
        if load > maximum { marginDeadline = now + Self.marginTime }
    }

    /// What the feeds may use with a new one.
    func admissionRate(at now: Instant) -> Int {
        rate.map { now < marginDeadline ? $0 - $0 / 10 : $0 } ?? .max
    }
}
