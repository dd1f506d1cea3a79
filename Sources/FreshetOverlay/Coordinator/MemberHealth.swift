import FreshetCore
package import FreshetWire

/// What a member's reports say of its reception.
struct MemberHealth: Sendable {
    /// Reports in a row in which no media came, while the source was sending.
    var emptyReportCount = 0
    /// It says that its path carries less than the stream.
    var isCongested = false
}

extension Coordinator {
    /// A member that says for so long that no parent sends is starved.
    private static let starvationLimit = Nanoseconds.seconds(1)

    /// True when `member` gets nothing of a stream that the source is sending.
    package func isStarved(_ member: MemberID) -> Bool {
        guard let index = indexOfMember[member], isDue(index), records[index].kilobits == 0 else {
            return false
        }
        if records[index].health.emptyReportCount >= 2 { return true }
        guard let since = records[index].hungrySince, isHungry(index, 0) else { return false }
        return now - since >= Coordinator.starvationLimit
    }

    /// True when `member` says that its path carries less than the stream.
    package func isCongested(_ member: MemberID) -> Bool {
        indexOfMember[member].map { records[$0].health.isCongested } ?? false
    }

    /// True when packets should reach `member` now.
    private func isDue(_ member: Int) -> Bool {
        guard let source, member != source, !hasEnded, !records[member].isWaiting else { return false }
        return records[source].kilobits > 0
    }

    /// Notes what a report of `member` says of its reception.
    mutating func noteHealth(_ member: Int, _ report: ReportMessage) {
        let isEmpty = report.delivery.kilobits == 0 && isDue(member)
        records[member].health.emptyReportCount = isEmpty ? records[member].health.emptyReportCount + 1 : 0
        records[member].health.isCongested = report.congestion.isCongested
    }
}
