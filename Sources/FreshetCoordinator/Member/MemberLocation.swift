import FreshetCore
package import FreshetWire

/// A member's network coordinate, and when it should measure that again.
package struct MemberLocation: Sendable {
    /// Errors of a coordinate: up to the first it needs no more surveys, up to the second it may decide a swap, and
    /// below the third it may serve as a landmark.
    private static let settledPerMille: Int32 = 60
    private static let reliablePerMille: Int32 = 200
    private static let landmarkPerMille: Int32 = 800
    /// An uncertain coordinate is surveyed at this interval, so many times.
    private static let retryInterval = Nanoseconds.seconds(3)
    private static let retryLimit = 10
    /// Every coordinate is surveyed at this interval, because those of the landmarks change.
    private static let surveyInterval = Nanoseconds.seconds(30)

    package private(set) var coordinate = NetworkCoordinate()
    /// The coordinate's cell in the ``SlotIndex``.
    private(set) var cell = 0
    private var firstRouterHash: UInt64?
    private var surveyCount = 0
    private var surveyedAt: Instant?

    var isKnown: Bool { coordinate.errorPerMille < 1000 }
    var isReliable: Bool { coordinate.errorPerMille <= Self.reliablePerMille }
    var suitsLandmark: Bool { coordinate.errorPerMille < Self.landmarkPerMille }
    /// Equal for members that share their first router, or else their cell.
    var cluster: UInt64 { firstRouterHash ?? UInt64(cell) }

    mutating func move(to coordinate: NetworkCoordinate, subnet: UInt64) {
        self.coordinate = coordinate
        cell = Buckets.cell(of: coordinate, subnet: subnet)
    }

    mutating func note(routers: [String]) {
        firstRouterHash = routers.first.map { router in
            var hash = SipHash(key: SipKey(low: 0, high: 0))
            for byte in router.utf8 { hash.combine(UInt64(byte)) }
            return hash.tag()
        }
    }

    func isSurveyDue(isSource: Bool, now: Instant) -> Bool {
        guard let surveyedAt else { return true }
        let isUncertain = coordinate.errorPerMille > Self.settledPerMille || isSource
        let retries = isUncertain && surveyCount < Self.retryLimit
        return now - surveyedAt >= (retries ? Self.retryInterval : Self.surveyInterval)
    }

    /// A survey was due. It is not sent while there are too few landmarks.
    mutating func noteSurvey(wasSent: Bool, now: Instant) {
        surveyedAt = now
        if wasSent { surveyCount += 1 }
    }
}
