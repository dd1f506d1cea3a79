import FreshetCore
import Testing

@testable import FreshetMedia

@Suite struct InputSummaryTests {
    @Test(
        arguments: [
            ("a.mp4", "the input is h264 160x120, aac 48000 Hz stereo, 0:00:02 long"),
            ("a.ts", "the input is MPEG-TS with h264 160x120, aac, 0:00:02 long"),
        ], [1, 3])
    func `an input is described in one line`(input: (name: String, line: String), rounds: Int) throws {
        let clips = try Clips()
        var options = MediaInput.Options(location: try clips.show(input.name, seconds: 2))
        options.position = PlayoutPosition()
        options.rounds = rounds
        _ = try Bench().transportStream(options)
        #expect(options.position?.inputSummary == input.line)
    }
}
