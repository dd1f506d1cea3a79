import FreshetCore
import Glibc
import Testing

@testable import FreshetMedia

@Suite struct MappedFileTests {
    let clips: Clips

    init() throws { clips = try Clips() }

    private func options(_ path: String) -> MediaInput.Options {
        var options = MediaInput.Options(location: path)
        options.isMapped = true
        return options
    }

    /// So many datagrams' worth of null packets, each with its number in it.
    private func stream(_ datagramCount: Int) -> [UInt8] {
        var bytes = [UInt8](repeating: 0xFF, count: datagramCount * 1316)
        for packet in 0..<datagramCount * 7 {
            let place = packet * 188
            bytes.replaceSubrange(
                place..<place + 8,
                with: [
                    0x47, 0x1F, 0xFF, 0x10, UInt8(truncatingIfNeeded: packet),
                    UInt8(truncatingIfNeeded: packet >> 8),
                    UInt8(truncatingIfNeeded: packet >> 16), 0,
                ])
        }
        return bytes
    }

    @Test func aStreamIsGivenByteForByteWithoutACopy() throws {
        let data = stream(4_000)
        let path = try clips.write("a.ts", data)
        var input = try MediaInput(options(path))
        let bench = Bench()
        var batch = PacketBatch(capacity: 64)
        _ = try input.read(into: &batch, context: &bench.context)
        let isLent = batch[0].hasLentBytes
        #expect(isLent)
        batch.removeAll()
        #expect(try Bench().transportStream(options(path)) == data)
    }

    @Test func damageATailAndWhatComesLaterAreReadAsEver() throws {
        for (place, count) in [(0, 1), (1316 * 3, 7), (1316 * 70 + 188, 400)] {
            var data = stream(200)
            data.insert(contentsOf: [UInt8](repeating: 3, count: count), at: place)
            data.removeLast(100)
            let path = try clips.write("b.ts", data)
            #expect(try Bench().transportStream(options(path)) == data, "\(count) bytes at \(place)")
        }
    }

    @Test func damageInsideADatagramIsCounted() throws {
        var data = stream(200)
        data[1316 * 70 + 188 * 3] = 0
        let bench = Bench()
        #expect(try bench.transportStream(options(try clips.write("f.ts", data))) == data)
        let count = bench.context.counters[.malformed]
        #expect(count > 0)
    }

    /// A file that grows while it is read is given up to its end.
    @Test func aFileThatGrowsIsReadToItsEnd() throws {
        let data = stream(300)
        let path = try clips.write("c.ts", Array(data.prefix(100 * 1316)))
        var input = try MediaInput(options(path))
        let bench = Bench()
        var batch = PacketBatch(capacity: 64)
        var bytes: [UInt8] = []
        var hasMore = true
        var hasGrown = false
        while hasMore {
            hasMore = try input.read(into: &batch, context: &bench.context)
            while let packet = batch.popFirst() { bytes.append(contentsOf: packet.unsafeBytes) }
            if !hasGrown { _ = try clips.write("c.ts", data) }
            hasGrown = true
        }
        #expect(bytes == data)
    }

    /// Without the guard the process would end here.
    @Test func aFileThatBecomesShorterEndsThere() throws {
        let data = stream(4_000)
        let path = try clips.write("d.ts", data)
        var input = try MediaInput(options(path))
        let bench = Bench()
        var batch = PacketBatch(capacity: 64)
        _ = try input.read(into: &batch, context: &bench.context)
        #expect(truncate(path, 1316 * 10) == 0)
        let first = Array(batch[0].unsafeBytes)
        #expect(first == Array(data.prefix(1316)))
        // Packets that were given before read as zeros where the file has ended.
        let lost = Array(batch[63].unsafeBytes)
        #expect(lost.allSatisfy { $0 == 0 })
        var count = batch.count
        batch.removeAll()
        while try input.read(into: &batch, context: &bench.context) {
            count += batch.count
            batch.removeAll()
        }
        #expect(count < 4_000)
    }

    @Test func whatLiesFarBehindComesBackWhenItIsRead() throws {
        let data = stream(4_000)
        let file = try FileBytes(path: try clips.write("e.ts", data))
        let mapped = try #require(file.mapped())
        #expect(mapped.byteCount == data.count)
        let first = mapped.bytes(at: 0, count: 1316, atMost: 1)
        for index in 1..<3_999 {
            #expect(mapped.bytes(at: index * 1316, count: 1316, atMost: 2).count == 2632)
        }
        #expect(mapped.bytes(at: 3_998 * 1316, count: 1316, atMost: 48).elementsEqual(data.suffix(2632)))
        #expect(mapped.bytes(at: data.count - 1315, count: 1316, atMost: 48).isEmpty)
        #expect(mapped.bytes(at: data.count, count: 1316, atMost: 48).isEmpty)
        #expect(first.elementsEqual(data.prefix(1316)))
        // A file that had become shorter would give nothing any more.
        #expect(mapped.bytes(at: 3_999 * 1316, count: 1316, atMost: 1).count == 1316)
    }

    @Test func whatIsNoFileIsNotMapped() throws {
        #expect(ReplayedBytes([1], then: MediaBytes()).mapped() == nil)
    }
}
