import FreshetCore
import FreshetStages
import Testing

@Suite struct ProgramFilterTests {
    private typealias Bytes = [UInt8]

    /// Program 2 of `bytes`, which come in pieces of `size`. With `refuses`, every other packet is refused once.
    private func filtered(_ bytes: Bytes, size: Int = 1316, refuses: Bool = false) -> (
        packets: [Bytes], notices: [String]
    ) {
        var filter = ProgramFilter(number: 2)
        var (packets, notices, isFull) = ([Bytes](), [String](), false)
        for start in stride(from: 0, to: bytes.count, by: size) {
            let piece = Array(bytes[start...].prefix(size))
            var (offset, isDone) = (0, false)
            while !isDone {
                isDone = filter.filter(piece.span.bytes, from: &offset) { packet in
                    isFull = refuses && !isFull
                    if !isFull { packets.append(packet.withUnsafeBytes { Bytes($0) }) }
                    return !isFull
                }
            }
            if let notice = filter.takeNotice() { notices.append(notice) }
        }
        return (packets, notices)
    }

    private func filtered(_ stream: Multiplex) -> (packets: [Bytes], notices: [String]) {
        filtered(Array(stream.packets.joined()))
    }

    /// The PAT and the SDT have two sections. The PMT has two packets, and its PCR is in program 1's video.
    private var broadcast: Multiplex {
        var stream = Multiplex()
        let streams: [(UInt16, Bytes)] = [
            (0x201, Multiplex.ecm(0x211)), (0x202, [0x80, 200] + Bytes(repeating: 9, count: 200)),
            (0x300, []),
        ]
        for _ in 0..<20 {
            stream.table(0, Multiplex.association([(0, 0x10), (1, 0x100)], version: 7, last: 1))
            stream.table(0, Multiplex.association([(3, 0x400), (2, 0x200)], version: 7, number: 1, last: 1))
            stream.table(0x100, Multiplex.map(1, clock: 0x101, [(0x101, []), (0x102, []), (0x300, [])]))
            stream.table(0x200, Multiplex.map(2, clock: 0x101, descriptors: Multiplex.ecm(0x210), streams))
            stream.table(
                0x11, Multiplex.services([(1, Bytes("One".utf8))], last: 1),
                Multiplex.services([(3, []), (2, Bytes("Two".utf8))], number: 1, last: 1))
            stream.table(0x12, Multiplex.section(0x4E, id: 1, [1]), Multiplex.section(0x4E, id: 2, [2]))
            stream.data(0x101, 0x102, 0x201, 0x202, 0x210, 0x211, 0x300, 0x10, 0x14, 0x401, 0x1FFF)
        }
        return stream
    }

    @Test func `the program's packets pass bit for bit, and its tables name it alone`() {
        let (packets, notices) = filtered(broadcast)
        let own: Set<UInt16> = [0x200, 0x101, 0x201, 0x202, 0x210, 0x211, 0x300, 0x14]
        let tables: [UInt16: Bytes] = [
            0: Multiplex.association([(2, 0x200)], version: 7),
            0x11: Multiplex.services([(2, Bytes("Two".utf8))]),
            0x12: Multiplex.section(0x4E, id: 2, [2]),
        ]
        let passed = packets.filter { tables[Multiplex.pid(of: $0)] == nil }
        #expect(passed == broadcast.packets.filter { own.contains(Multiplex.pid(of: $0)) })
        for (pid, table) in tables {
            #expect(Multiplex.sections(on: pid, in: packets) == Array(repeating: table, count: 20))
            #expect(Multiplex.isContinuous(pid, in: packets))
        }
        #expect(notices.isEmpty)
    }

    @Test(arguments: [1, 187, 1472])
    func `neither cuts in the input nor a full output change the result`(size: Int) {
        let bytes = Array(broadcast.packets.joined())
        #expect(filtered(bytes, size: size, refuses: true).packets == filtered(bytes).packets)
    }

    @Test func `of a shared PMT PID only the program's sections pass`() {
        var stream = Multiplex()
        let own = Multiplex.map(2, clock: 0x205, [(0x201, [0x80, 250] + Bytes(repeating: 9, count: 250))])
        let other = Multiplex.map(1, clock: 0x101, [(0x101, [])])
        stream.table(0, Multiplex.association([(2, 0x100)]))
        stream.table(0x100, own)
        for _ in 0..<20 {
            stream.table(0, Multiplex.association([(1, 0x100), (2, 0x100)], version: 1))
            stream.table(0x100, other, own, other)
            stream.data(0x101, 0x201, 0x205)
        }
        let packets = filtered(stream).packets
        #expect(Multiplex.sections(on: 0x100, in: packets) == Array(repeating: own, count: 21))
        #expect(Multiplex.isContinuous(0x100, in: packets))
        #expect(Set(packets.map(Multiplex.pid)) == [0, 0x100, 0x201, 0x205])
    }

    @Test func `changes of the tables are followed, and only the program's own change the PAT's version`() {
        var stream = Multiplex()
        let steps: [(programs: [(UInt16, UInt16)], map: UInt16, video: UInt16)] = [
            ([(2, 0x200)], 0x200, 0x201), ([(1, 0x100), (2, 0x200)], 0x200, 0x202),
            ([(2, 0x300)], 0x300, 0x201),
            ([(1, 0x100)], 0x300, 0x201), ([(2, 0x200)], 0x200, 0x202),
        ]
        for step in steps {
            // A source that restarts may keep its version.
            stream.table(0, Multiplex.association(step.programs, version: 31))
            stream.table(step.map, Multiplex.map(2, clock: step.video, [(step.video, [])]))
            stream.data(0x201, 0x202)
        }
        let packets = filtered(stream).packets
        #expect(
            packets.map(Multiplex.pid) == [
                0, 0x200, 0x201, 0, 0x200, 0x202, 0, 0x300, 0x201, 0, 0x200, 0x202,
            ])
        #expect(Multiplex.sections(on: 0, in: packets).map { $0[5] >> 1 & 31 } == [31, 31, 0, 1])
    }

    @Test func `a program that moves to another section of the PAT loses no packet`() {
        var stream = Multiplex()
        stream.table(0, Multiplex.association([(2, 0x200)]))
        stream.table(0x200, Multiplex.map(2, clock: 0x201, [(0x201, [])]))
        stream.table(0, Multiplex.association([(1, 0x100)], version: 1, last: 1))
        stream.data(0x201)
        stream.table(0, Multiplex.association([(2, 0x200)], version: 1, number: 1, last: 1))
        stream.data(0x201)
        #expect(filtered(stream).packets.map(Multiplex.pid) == [0, 0x200, 0x201, 0, 0x201])
    }

    @Test func `a missing program gets one notice with those that are there`() {
        var stream = Multiplex()
        for _ in 0..<100 {
            stream.table(0, Multiplex.association([(0, 0x10), (5, 0x500), (1, 0x100), (3, 0x300)]))
            stream.table(
                0x11, Multiplex.services([(1, [0x15] + "Één".utf8), (5, [1, 0x86, 0xBC, 0xD8, 0xE0, 0x87])]))
            stream.data(0x101, 0x14)
        }
        let missing = "cannot find program 2 in the stream; its programs are 1 (Één), 3, 5 (Мир)"
        #expect(filtered(stream).packets.isEmpty && filtered(stream).notices == [missing])
        stream.table(0, Multiplex.association([(2, 0x200)], version: 1))
        stream.table(0x200, Multiplex.map(2, clock: 0x201, []))
        #expect(filtered(stream).notices == [missing, "program 2 is there now"])
    }

    @Test func `a program without its PMT is reported`() {
        var stream = Multiplex()
        for _ in 0..<100 { stream.table(0, Multiplex.association([(2, 0x200)])) }
        #expect(
            filtered(stream).notices == [
                "cannot find program 2 in the stream; its PMT is missing; its programs are 2"
            ])
    }

    @Test(arguments: 1...20 as ClosedRange<UInt64>)
    func `after random damage and senseless tables the program passes again`(seed: UInt64) {
        var random = PRNG(seed: seed)
        func below(_ bound: Int) -> Int { Int(random.below(UInt64(bound))) }
        var senseless = broadcast
        let tables: [(pid: UInt16, id: UInt8)] = [(0x200, 2), (0x11, 0x42), (0x12, 0x4E), (0x200, 2), (0, 0)]
        for index in 0..<25 {
            // Small bytes make lengths that fit.
            let body = (0..<below(index % 3 == 0 ? 1013 : 30)).map { _ in
                UInt8(below(2) == 0 ? below(10) : below(256))
            }
            let (pid, id) = tables[index / 5]
            let short = Multiplex.section(id, id: 2, number: UInt8(below(3)), last: UInt8(below(3)), [])
            senseless.table(pid, Multiplex.section(id, id: 2, body), short, short, short)
        }
        var bytes = Array(senseless.packets.joined())
        for _ in 0..<200 { bytes[below(bytes.count)] = UInt8(below(256)) }
        for _ in 0..<10 {
            bytes.removeSubrange(Range(uncheckedBounds: { ($0, $0 + below(300)) }(below(bytes.count - 300))))
        }
        let packets = filtered(bytes + broadcast.packets.joined(), size: 1 + below(2000), refuses: true)
            .packets
        #expect(packets.allSatisfy { $0.count == 188 && $0[0] == 0x47 })
        #expect(packets.suffix(7) == filtered(broadcast).packets.suffix(7))
        #expect(Multiplex.isContinuous(0, in: packets))
    }

    @Test func `only a whole program is a program's specifier`() {
        let texts = ["p:2", "p:0x1F", "p:2:v", "p:1,p:2", "p:", "p:65536", "v:0"]
        #expect(texts.map(ProgramFilter.number) == [2, 31, nil, nil, nil, nil, nil])
    }
}
