import FreshetCore
import Testing

@testable import FreshetEngine

@Suite struct PlayerStageTests {
    @Test(arguments: [
        ("freshet://192.0.2.7:7400/show?pin=abc&token=secret", "show"),
        ("rtsp://admin:secret@camera:554/live/key?token=secret", "rtsp://camera:554"),
        ("rtp://239.77.1.1:5004?interface=lo", "rtp://239.77.1.1:5004"), ("films/a b.mp4", "a b.mp4"),
        ("", "Freshet"),
    ])
    func `a title from the source has no secret`(source: String, title: String) {
        #expect(PlayerStage.title(of: source) == title)
    }

    @Test func `tiles count in reading order`() throws {
        #expect(try Tile("3x2:4").cropFilter == "crop=iw/3:ih/2:iw*0/3:ih*1/2")
        #expect(try Tile("3×2:3").cropFilter == "crop=iw/3:ih/2:iw*2/3:ih*0/2")
    }

    @Test(arguments: [
        "", "2x2", "2x2:0", "2x2:5", "0x2:1", "17x1:1", "2:1", "2x2x2:1", "ax2:1", "2x2:1:1", "-1x-1:1",
    ])
    func `a wrong tile is refused`(text: String) {
        #expect(throws: StageError.self) { try Tile(text) }
    }

    @Test func `players that cannot run are passed over, and all their failures are told`() throws {
        var random = PRNG(seed: 1)
        var choice = try PlayerChoice(named: nil, installed: [.vlc, .ffplay], restarts: true)
        #expect(try choice.step(after: "a", random: &random) == .next && choice.player == .ffplay)
        let error = #expect(throws: StageError.self) { try choice.step(after: "b", random: &random) }
        #expect(error?.message == "no player can run here: a; b")
    }

    @Test(arguments: [false, true])
    func `a player that has worked is never replaced by another`(restarts: Bool) throws {
        var random = PRNG(seed: 1)
        var choice = try PlayerChoice(named: nil, installed: Player.allCases, restarts: restarts)
        choice.noteWork(at: .zero)
        choice.noteWork(at: .zero + .seconds(3))
        let step = try? choice.step(after: "crashed", random: &random)
        #expect((step != nil) == restarts && step != .next && choice.player == .mpv)
    }

    @Test func `a missing player's package is named`() {
        let error = #expect(throws: StageError.self) {
            try PlayerChoice(named: .ffplay, installed: [.mpv], restarts: false)
        }
        #expect(error?.message == "ffplay is not installed; install the package ffmpeg")
    }
}
