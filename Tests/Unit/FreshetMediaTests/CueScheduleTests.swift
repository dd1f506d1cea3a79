import FreshetCore
import Testing

@testable import FreshetMedia

@Suite struct CueScheduleTests {
    private struct Sent {
        var time: Int64
        /// The cues of a change; `nil` for a repetition.
        var shown: [Int]?
        var byteCount: Int
    }

    /// Plays 25 frames a second with a keyframe every two. Cues are in milliseconds, and come half a second early.
    private func play(_ cues: [(start: Int64, end: Int64)], seconds: Int64, byteCount: Int) -> (
        sent: [Sent], isOverloaded: Bool
    ) {
        var schedule = CueSchedule<Int>(at: 0)
        var sent: [Sent] = []
        var waiting = cues.enumerated().sorted { $0.element.start < $1.element.start }[...]
        for time in stride(from: Int64(0), to: seconds * 1000, by: 40) {
            while let (number, cue) = waiting.first, cue.start <= time + 500 {
                schedule.add(.init(start: cue.start * 1000, end: cue.end * 1000, content: number))
                waiting.removeFirst()
            }
            while let (due, update) = schedule.next(upTo: time * 1000) {
                var shown: [Int]?
                var hasPicture = true
                switch update {
                case .change(let cues): shown = cues.map(\.content).sorted()
                case .repetition(let repeats): hasPicture = repeats
                }
                let size = hasPicture && schedule.isShowing ? byteCount : 188
                schedule.noteSent(size, at: due, hasPicture: hasPicture)
                sent.append(Sent(time: due / 1000, shown: shown, byteCount: size))
            }
            if time % 2000 == 0 { schedule.noteKeyframe(at: time * 1000) }
        }
        return (sent, schedule.wasOverloaded)
    }

    @Test(arguments: 1...20 as ClosedRange<UInt64>)
    func `any cues are shown exactly while they last, and each keyframe has an update`(seed: UInt64) {
        var random = PRNG(seed: seed)
        let cues = (0..<20).map { _ in
            let start = Int64(random.below(280)) * 100
            return (start: start, end: start + 100 + Int64(random.below(40)) * 100)
        }
        let (sent, isOverloaded) = play(cues, seconds: 34, byteCount: 2000)
        #expect(
            !isOverloaded && zip(sent, sent.dropFirst()).allSatisfy { (1...1000).contains($1.time - $0.time) }
        )
        for time in stride(from: Int64(0), to: 33_000, by: 50) {
            let shown = sent.last { $0.time <= time && $0.shown != nil }?.shown ?? []
            #expect(shown == cues.indices.filter { (cues[$0].start..<cues[$0].end).contains(time) })
            if time % 2000 == 0 { #expect(sent.contains { (time...time + 1).contains($0.time) }) }
        }
    }

    @Test func `repetitions keep a track under 50 kbit a second, and a long cue within a decoder's time-out`()
    {
        let dialogue = stride(from: Int64(0), to: 400_000, by: 4000).map { (start: $0, end: $0 + 3500) }
        let sent = play(dialogue, seconds: 400, byteCount: 11_000).sent
        #expect((35_000..<50_000).contains(sent.reduce(0) { $0 + $1.byteCount } * 8 / 400))
        let pictures = play([(0, 100_000)], seconds: 100, byteCount: 200_000).sent.filter {
            $0.byteCount > 188
        }
        #expect(
            pictures.count >= 4
                && zip(pictures, pictures.dropFirst()).allSatisfy { $1.time - $0.time < 30_000 })
    }

    @Test func `an animation is thinned out to a decoder's rate`() {
        let frames = stride(from: Int64(0), to: 30_000, by: 40).map { (start: $0, end: $0 + 40) }
        let (sent, isOverloaded) = play(frames, seconds: 32, byteCount: 20_000)
        #expect(isOverloaded && sent.reduce(0) { $0 + $1.byteCount } * 8 / 32 < 440_000)
        #expect(sent.last { $0.shown != nil }?.shown == [])
    }
}
