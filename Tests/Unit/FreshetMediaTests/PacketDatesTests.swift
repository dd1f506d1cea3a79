import FreshetCore
import Testing

@testable import FreshetMedia

@Suite struct PacketDatesTests {
    @Test func `only the packets that were held before a sender's first have the time of their arrival`() {
        var dates = PacketDates()
        let packets: [(arrival: Int64, epoch: UInt32, now: Int64)] = [
            (10, 1, 13), (12, 1, 13), (14, 1, 15), (14, 2, 18), (17, 2, 18), (19, 2, 20),
        ]
        let seconds = packets.map {
            dates.date(arrival: .zero + .seconds($0.arrival), epoch: $0.epoch, now: .zero + .seconds($0.now))
        }
        #expect(seconds == [10, 12, 15, 15, 17, 20].map { Instant.zero + .seconds($0) })
    }
}
