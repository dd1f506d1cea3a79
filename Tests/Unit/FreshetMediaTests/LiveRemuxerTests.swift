import Foundation
import FreshetCore
import Testing

@testable import FreshetMedia

/// Gives the packets of a stream at once, and keeps what is made of them.
final class StoredEnds: LiveRemuxerEnds {
    private let stream: [UInt8]
    private var place = 0
    private(set) var output: [UInt8] = []

    init(_ stream: [UInt8]) { self.stream = stream }

    /// True when all of the stream was wanted.
    var isAtEnd: Bool { place == stream.count }

    override func read(into buffer: UnsafeMutableRawBufferPointer) -> Int {
        let count = min(buffer.count / 188 * 188, stream.count - place)
        buffer.copyBytes(from: stream[place..<place + count])
        place += count
        return count
    }

    override func write(_ bytes: UnsafeRawBufferPointer) -> Bool {
        output.append(contentsOf: bytes)
        return true
    }
}

@Suite struct LiveRemuxerTests {
    let clips: Clips

    init() throws { clips = try Clips() }

    /// Longer than is looked at before the first frame is given; streams have PIDs from 256 on.
    private func clip() throws -> String {
        let sources = "-f lavfi -i testsrc2=s=160x120:r=25:d=3 -f lavfi -i sine=f=440:r=48000:d=3"
        return try clips.make("first.ts", "\(sources) \(Clips.h264) -c:a aac")
    }

    @Test func `a source that comes back with other streams ends the work, what it had is whole`() throws {
        let first = try clip()
        let second = try clips.make("second.ts", "-i \(first) -c copy -mpegts_start_pid 512")
        let next = try Clips.read(second)
        let ends = StoredEnds(try Clips.read(first) + next + next)
        try LiveRemuxer.run(ends)
        #expect(!ends.isAtEnd)
        let output = try clips.write("out.mp4", ends.output)
        #expect(try Contents(output).pictures == Contents(first).pictures)
    }

    @Test func `a stream that is joined long before a keyframe gets its picture`() throws {
        let stream = try Clips.read(try clips.show("long.ts", seconds: 10, "-g 200"))
        let ends = StoredEnds(Array(stream.dropFirst(188 * 50)))
        try LiveRemuxer.run(ends)
        #expect(try Probe.frameCount("v", [clips.write("out.mp4", ends.output)]) == 50)
    }

    @Test func `a source that comes back with the same streams goes on`() throws {
        let stream = try Clips.read(try clip())
        let ends = StoredEnds(stream + stream)
        try LiveRemuxer.run(ends)
        #expect(ends.isAtEnd)
        let output = try clips.write("out.mp4", ends.output)
        #expect(try Contents.times(output, 0).count == 150)
    }
}
