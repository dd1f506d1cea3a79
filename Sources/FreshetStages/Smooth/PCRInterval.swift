import FreshetCore

/// What a smoothed stream carries from one PCR to the next. Its packets are evenly spaced.
struct PCRInterval {
    /// Which packet has the first PCR.
    enum Carrier { case video, other, added }

    /// The stream's clock at the first packet, as a media time of the input in ticks of 27 MHz.
    var start: Int64
    /// How far that clock moves.
    var clockStep = SmoothingLimits.interval
    /// How long the interval takes. That is longer than ``clockStep`` while the delay of a live stream grows.
    var duration = SmoothingLimits.interval
    var carrier = Carrier.added
    /// The packets from each queue of the ``SmoothingBuffer``, and those of repeated tables.
    var videoCount = 0
    var otherCount = 0
    var tableCount = 0
    /// The other packets whose time has passed, which go first.
    var overdueCount = 0

    /// The time over which the rate of the other packets is averaged.
    private static let otherRateDuration = 500 * SmoothingLimits.millisecond
    /// With less video, a shorter interval might find no video packet for its PCR.
    private static let leastAlignedVideoCount = 4.0

    var end: Int64 { start + clockStep }
    var packetCount: Int { videoCount + otherCount + addedCount }
    private var addedCount: Int { tableCount + (carrier == .added ? 1 : 0) }

    /// Plans by the shortest path. The interval ends with a datagram if it can, since a datagram leaves at the time of its
    /// PCR. `phase` packets of the first datagram, which has `size`, belong to the interval before.
    mutating func followShortestPath(in buffer: borrowing SmoothingBuffer, phase: Int, size: Int) {
        let video = buffer.video.schedule.shortestPath(from: start, to: end)
        let otherRate = Double(buffer.others.count(before: start + PCRInterval.otherRateDuration))
        let total = video + otherRate * Double(clockStep) / Double(PCRInterval.otherRateDuration)
        var count = Int(total.rounded())
        let aligned = Int(total) - (Int(total) + phase) % size
        if video >= PCRInterval.leastAlignedVideoCount, Double(aligned) >= total / 2 {
            count = aligned
            clockStep = Int64(Double(clockStep) * Double(aligned) / total)
            duration = clockStep
        }
        fill(from: buffer, videoCount: count - addedCount - buffer.others.count(before: end))
    }

    /// Takes the other packets that are due, and as near to `videoCount` packets of video as the schedule allows.
    mutating func fill(from buffer: borrowing SmoothingBuffer, videoCount wanted: Int) {
        let dueCount = buffer.video.schedule.dueCount(by: end)
        let releasedCount = buffer.video.schedule.releasedCount(before: end)
        videoCount = max(min(wanted, releasedCount), dueCount, carrier == .video ? 1 : 0)
        otherCount = max(buffer.others.count(before: end), carrier == .other ? 1 : 0)
        guard !buffer.boundaries.isEmpty else { return }
        let boundary = buffer.boundaries[0]
        let videoLimit = buffer.video.schedule.packetCount(
            ofFirst: boundary.videoCount - buffer.video.removedCount)
        let otherLimit = boundary.otherCount - buffer.others.removedCount
        let precedingCount = max(0, boundary.precedingCount - buffer.others.removedCount)
        if dueCount > videoLimit || otherCount > otherLimit {
            videoCount = videoLimit
            otherCount = max(precedingCount, min(otherCount, otherLimit))
        } else if videoCount >= videoLimit, releasedCount > videoLimit {
            // The end of the old audio goes early, so that the first keyframe of the new video can too.
            otherCount = max(otherCount, min(precedingCount, otherCount + max(1, videoCount - videoLimit)))
            videoCount = videoLimit
        }
    }
}
