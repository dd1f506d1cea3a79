import FreshetCore
import FreshetWire
import TestSupport
import Testing

@testable import FreshetMedia

@Suite struct ScaleThreadTests {
    /// Otherwise that audio would come with the next publisher's stream, which may have another audience.
    @Test func `the audio behind the last frame is given while the input pauses`() async throws {
        let clips = try Clips()
        let path = try clips.make(
            "source.ts", "-f lavfi -i testsrc2=s=160x120:r=25:d=3 \(Clips.h264) -b:v 300k")
        let audio: [UInt8] = [0x47, 1, 1, 0x10] + repeatElement(7, count: 184)
        let source = try Clips.read(path) + audio
        let thread = try ScaleThread(try RenditionPlan.list("60p:50k"))
        let bench = Bench()
        var batch = PacketBatch(capacity: 64)
        for offset in stride(from: 0, to: source.count, by: TSPacket.byteCount) {
            guard var packet = bench.context.allocate() else { throw TimedOut("a free packet") }
            packet.append(source.span.bytes.extracting(offset..<offset + TSPacket.byteCount))
            batch.append(packet)
            thread.take(&batch, context: &bench.context)
        }
        var rendition: [UInt8] = []
        try await wait(for: "the audio", within: 60) {
            _ = thread.give(into: &batch, context: &bench.context)
            while let packet = batch.popFirst() { rendition += packet.unsafeBytes }
            return rendition.suffix(audio.count).elementsEqual(audio)
        }
    }
}
