import FreshetCore
import Testing

@Suite struct PlayoutPositionTests {
    let position = PlayoutPosition()

    /// The source has read two entries of 10 s, and the pacer has sent its first packet.
    init() {
        position.notePacer(speedPartsPerMillion: 1_000_000)
        position.begin(PlayingEntry(location: "a"), at: .zero)
        position.begin(PlayingEntry(location: "b"), at: .seconds(10))
        position.noteRead(upTo: .seconds(20))
        send(upTo: 0)
    }

    private func send(upTo seconds: Int64, isStarved: Bool = false) {
        position.noteDeparture(
            of: MediaTime(ticks: (3600 + seconds) * MediaTime.ticksPerSecond), isStarved: isStarved)
    }

    @Test func `the entry is the one that is sent, not the one that is read`() {
        send(upTo: 4)
        #expect(position.current?.location == "a" && position.current?.position == .seconds(4))
        send(upTo: 11)
        #expect(position.current?.location == "b" && position.current?.position == .seconds(1))
    }

    @Test func `a backup's time does not count`() {
        send(upTo: 500)
        #expect(position.current == nil)
        position.begin(PlayingEntry(location: "c"), at: .seconds(20))
        position.noteRead(upTo: .seconds(30))
        send(upTo: 502)
        #expect(position.current?.location == "c" && position.current?.position == .seconds(2))
    }

    @Test func `a source waits until the pacer is near`() {
        #expect(position.isFarAhead(at: .zero) && position.isFarAhead(at: .zero + .seconds(2)))
        send(upTo: 13)
        #expect(!position.isFarAhead(at: .zero + .seconds(13)))
    }

    @Test func `a source does not wait for a pacer that has nothing`() {
        send(upTo: 3, isStarved: true)
        #expect(position.isFarAhead(at: .zero))
        #expect(!position.isFarAhead(at: .zero + .seconds(1)))
        position.noteRead(upTo: .seconds(25))
        send(upTo: 4)
        #expect(!position.isFarAhead(at: .zero + .seconds(2)))
    }
}
