import FreshetCore
import FreshetStages

/// The sending direction of a link in a fault sweep.
struct SweepUplink: Equatable {
    /// What it carries, in percent of the stream.
    let percent: Int
    /// Its token bucket, in percent of what the stream sends in a second; 0 without one.
    private let bucketPercent: Int
    /// Zero for a policer.
    private let queue: Nanoseconds

    init(percent: Int, random: inout PRNG) {
        self.percent = percent
        bucketPercent = random.pick([0, 30, 30, 200])
        let isPolicer = bucketPercent > 0 && random.chance(1, in: 4)
        queue = isPolicer ? .zero : .milliseconds(random.pick([100, 100, 300, 1000]))
    }

    /// Sets the limits of `link`, for a stream of `copyRate` bits a second.
    func apply(to link: inout LinkModel.Configuration, copyRate: Int) {
        link.rate = copyRate * percent / 100
        link.bucket = .milliseconds(Int64(bucketPercent * 1000 / percent))
        link.queue = queue
    }

    /// For the description of the plan.
    var words: String {
        "upstream \(percent) %" + (bucketPercent > 0 ? " bucket \(bucketPercent) %" : "")
            + (queue == .zero ? " policer" : " queue \(queue.count / 1_000_000) ms")
    }
}
