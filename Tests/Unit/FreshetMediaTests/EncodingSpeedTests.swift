import Testing

@testable import FreshetMedia

@Suite struct EncodingSpeedTests {
    @Test(arguments: zip([10_000, 40_000, 80_000] as [Int64], [nil, nil, 50]))
    func `only video that takes longer than it plays is too slow`(duration: Int64, percent: Int?) {
        var speed = EncodingSpeed()
        #expect(
            (0..<1000).compactMap { speed.note(frameAt: $0 * 40_000, duration: duration) }.first == percent)
    }

    @Test func `one slow frame does not count`() {
        var speed = EncodingSpeed()
        #expect(
            (0..<1000).allSatisfy {
                speed.note(frameAt: $0 * 40_000, duration: $0 == 5 ? 900_000 : 20_000) == nil
            })
    }
}
