import Testing

@testable import FreshetMedia

@Suite struct ProgramWatchTests {
    @Test func `streams that are gone from a map of several packets are missed where it ends`() throws {
        let clips = try Clips()
        let first = try Clips.read(try clips.makeWide("a.ts"))
        let second = try Clips.read(try clips.makeWide("b.ts", "-mpegts_start_pid 512"))
        var watch = ProgramWatch()
        let before = watch.firstLoss(in: first.span.bytes)
        let after = watch.firstLoss(in: second.span.bytes)
        // In front of the map's second packet are its first, the PAT and a description of the service.
        #expect(before == nil && after == 3 * 188)
    }
}
