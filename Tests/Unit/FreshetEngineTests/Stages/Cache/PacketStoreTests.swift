import Foundation
import FreshetCore
import FreshetWire
import TestPackets
import TestSupport
import Testing

@testable import FreshetEngine

extension PacketStore {
    convenience init(at path: String, limits: Limits? = Limits()) throws {
        self.init(try CacheFolder(path, isReadOnly: limits == nil), limits: limits)
    }

    @discardableResult
    func add(_ numbers: some Sequence<Int>, epoch: UInt32 = 2) -> [Outcome] {
        numbers.map { number in
            rtp(number, ssrc: epoch).withUnsafeBytes {
                write($0, epoch: epoch, number: Int64(number), stream: "show")
            }
        }
    }

    /// The numbers of the packets that can be read; each must be as it was written.
    func readable(_ epoch: UInt32 = 2) -> [Int] {
        (self[epoch]?.held.ranges.flatMap { $0 } ?? []).compactMap { number in
            guard let packet = read(epoch: epoch, number: number) else { return nil }
            #expect(Array(packet) == rtp(Int(number), ssrc: epoch))
            return Int(number)
        }
    }
}

struct PacketStoreTests {
    private let fixture = Repository.path("Tests/Support/Fixtures/cache-1")
    private let fixtureNumbers = [65536, 65537, 65538, 65541, 65542, 65543]
    private let chunk = "00000002/00000040.chunk"

    @Test func `what was stored for a closed channel is not served when that is open`() throws {
        let scratch = try Scratch()
        func open(isClosed: Bool) throws -> PacketStore {
            let store = try PacketStore(at: scratch.path)
            store.protect(isClosed: isClosed)
            return store
        }
        try open(isClosed: true).add(0..<5)
        #expect(try open(isClosed: false).add(3..<7) == [.unneeded, .unneeded, .stored, .stored])
        #expect(
            try open(isClosed: false).readable() == [5, 6]
                && open(isClosed: false).seek(epoch: 2, back: 0) ?? 0 >= 5)
        #expect(try PacketStore(at: scratch.path, limits: nil).readable() == Array(0..<7))
        #expect(try open(isClosed: true).readable() == Array(0..<7))
    }

    @Test("A cache of format 1 opens whole, and this version writes the same bytes")
    func format() throws {
        let kept = try PacketStore(at: fixture, limits: nil)
        #expect(kept.readable() == fixtureNumbers && kept[2]?.stream == "show" && kept.notices.isEmpty)
        let scratch = try Scratch()
        try PacketStore(at: scratch.path).add(fixtureNumbers.reversed())
        for name in [chunk, "freshet-cache"] {
            #expect(scratch.bytes(name) == FileManager.default.contents(atPath: fixture + "/" + name))
        }
    }

    @Test(
        "Whatever byte is changed and wherever the file is cut, only good packets are read, and the loss is reported"
    )
    func damage() throws {
        let scratch = try Scratch()
        try PacketStore(at: scratch.path).add(fixtureNumbers)
        let (good, file) = (scratch.bytes(chunk), URL(fileURLWithPath: scratch.file(chunk)))
        let slot = 16384 + 1536
        for place in Array(16..<32) + [slot, slot + 100, slot + 199] {
            var bytes = good
            bytes[place] ^= 0x10
            try bytes.write(to: file)
            let store = try PacketStore(at: scratch.path)
            #expect(store.readable() == fixtureNumbers.filter { $0 != 65537 } && store.notices.count == 1)
            // The slot can be filled again.
            #expect(store.add([65537]) == [.stored] && store.readable() == fixtureNumbers)
        }
        for (length, count) in [
            (good.count - 1, 5), (slot + 200, 2), (slot + 199, 1), (16384, 0), (20, 0), (0, 0),
        ] {
            try good.prefix(length).write(to: file)
            for name in ["freshet-cache", "00000002/info"] {
                try Data().write(to: URL(fileURLWithPath: scratch.file(name)))
            }
            #expect(try PacketStore(at: scratch.path).readable() == Array(fixtureNumbers.prefix(count)))
        }
    }

    @Test("The oldest file goes first, by size or by time, but not while the member's own reader needs it")
    func eviction() throws {
        let scratch = try Scratch()
        let small = try PacketStore(at: scratch.file("a"), limits: .init(byteCount: 4 << 20))
        small.add([0, 1024])
        small.add([5], epoch: 4)
        #expect(small.readable() == [1024] && small.add([1]) == [.unneeded])
        small.reader = (2, 1024)
        #expect(small.add([1029], epoch: 4) == [.dropped] && small.readable() == [1024])
        small.reader = nil
        #expect(small.add([1029], epoch: 4) == [.stored] && small[2] == nil)
        #expect(CacheFolder.list(scratch.file("a")).sorted() == ["00000004", "freshet-cache"])
        // A packet's timestamp is its number, so these are a second apart.
        let short = try PacketStore(at: scratch.file("b"), limits: .init(keep: .seconds(2)))
        short.add((0...6).map { $0 * 90_000 })
        #expect(short.readable() == (3...6).map { $0 * 90_000 })
        #expect(short.seek(epoch: 2, back: 1500) == 360_000 && short.seek(epoch: 2, back: 9000) == 270_000)
    }

    @Test("A write that fails is dropped and told once, and later ones succeed")
    func failedWrite() throws {
        let scratch = try Scratch()
        let store = try PacketStore(at: scratch.path)
        try Data().write(to: URL(fileURLWithPath: scratch.file("00000002")))
        #expect(store.add([1, 2]) == [.dropped, .dropped] && store.notices.count == 1)
        try FileManager.default.removeItem(atPath: scratch.file("00000002"))
        #expect(store.add([3]) == [.stored] && store.readable() == [3])
    }

    @Test func `a child process that is starting does not keep a closed folder locked`() throws {
        let scratch = try Scratch()
        let inherited = try withExtendedLifetime(CacheFolder(scratch.path, isReadOnly: false)) {
            try inheritedDescriptor(of: scratch.file("freshet-cache"))
        }
        defer { close(inherited) }
        #expect(throws: Never.self) { try CacheFolder(scratch.path, isReadOnly: false) }
    }

    @Test("A folder that is in use, or of a later format, is refused and left as it is")
    func refusals() throws {
        let scratch = try Scratch()
        do {
            let first = try CacheFolder(scratch.path, isReadOnly: false)
            let error = #expect(throws: StageError.self) { try CacheFolder(first.path, isReadOnly: false) }
            #expect(error?.message.contains("in use") == true)
            withExtendedLifetime(first) {}
        }
        try "freshet cache 2\n".write(
            toFile: scratch.file("freshet-cache"), atomically: true, encoding: .utf8)
        let error = #expect(throws: StageError.self) { try CacheFolder(scratch.path, isReadOnly: false) }
        #expect(
            error?.message.contains("format 2") == true
                && scratch.text("freshet-cache") == "freshet cache 2\n")
    }
}
