import FreshetCore
import FreshetWire

/// Writes a transport stream with several programs, and reads the tables of one.
struct Multiplex {
    typealias Bytes = [UInt8]

    private(set) var packets: [Bytes] = []
    private var counters: [UInt16: UInt8] = [:]

    static func word(_ value: some BinaryInteger) -> Bytes {
        [UInt8(Int(value) >> 8), UInt8(Int(value) & 0xFF)]
    }

    static func pid(of packet: Bytes) -> UInt16 { UInt16(packet[1] & 0x1F) << 8 | UInt16(packet[2]) }

    static func section(
        _ table: UInt8, id: UInt16, version: UInt8 = 0, number: UInt8 = 0, last: UInt8 = 0, _ body: Bytes
    ) -> Bytes {
        let bytes =
            [table] + word(0xB000 | (body.count + 9)) + word(id) + [0xC1 | version << 1, number, last] + body
        let checksum = SectionChecksum.of(bytes.span.bytes)
        return bytes + word(checksum >> 16) + word(checksum & 0xFFFF)
    }

    static func association(
        _ programs: [(UInt16, UInt16)], version: UInt8 = 0, number: UInt8 = 0, last: UInt8 = 0
    )
        -> Bytes
    {
        let body = programs.flatMap { word($0) + word(0xE000 | $1) }
        return section(0, id: 77, version: version, number: number, last: last, body)
    }

    static func map(
        _ number: UInt16, clock: UInt16, descriptors: Bytes = [], _ streams: [(UInt16, Bytes)]
    ) -> Bytes {
        var body = word(0xE000 | clock) + word(0xF000 | descriptors.count) + descriptors
        for (pid, own) in streams { body += [6] + word(0xE000 | pid) + word(0xF000 | own.count) + own }
        return section(2, id: number, body)
    }

    static func ecm(_ pid: UInt16) -> Bytes { [9, 4, 0x0B, 0] + word(0xE000 | pid) }

    static func services(_ names: [(UInt16, Bytes)], number: UInt8 = 0, last: UInt8 = 0) -> Bytes {
        var body: Bytes = [0, 1, 0xFF]
        for (id, name) in names {
            body += word(id) + [0xFC] + word(0x8000 | (name.count + 5))
            body += [0x48, UInt8(name.count + 3), 1, 0, UInt8(name.count)] + name
        }
        return section(0x42, id: 77, number: number, last: last, body)
    }

    private mutating func add(_ payload: Bytes, pid: UInt16, starts: Bool) {
        let counter = counters[pid, default: 5]
        counters[pid] = (counter + 1) & 15
        let header = [0x47] + Multiplex.word(pid | (starts ? 0x4000 : 0)) + [0x10 | counter]
        packets.append(header + payload + Bytes(repeating: 0xFF, count: 184 - payload.count))
    }

    /// Adds a packet of each of `pids`, unlike any other.
    mutating func data(_ pids: UInt16...) {
        for pid in pids { add(Multiplex.word(packets.count & 0xFFFF), pid: pid, starts: false) }
    }

    /// Adds `sections`, one right after the other.
    mutating func table(_ pid: UInt16, _ sections: Bytes...) {
        let bytes = Array(sections.joined())
        let starts = sections.indices.map { sections[..<$0].joined().count }
        var position = 0
        while position < bytes.count {
            let pointer =
                starts.first { (position..<position + 183).contains($0) }.map { [UInt8($0 - position)] } ?? []
            let piece = bytes[position...].prefix(184 - pointer.count)
            add(pointer + piece, pid: pid, starts: !pointer.isEmpty)
            position += piece.count
        }
    }

    /// The sections on `pid` that have a right CRC.
    static func sections(on pid: UInt16, in packets: [Bytes]) -> [Bytes] {
        var (assembler, found) = (SectionAssembler(), [Bytes]())
        for packet in packets where Multiplex.pid(of: packet) == pid {
            guard let header = TSPacket(parsing: packet.span.bytes) else { continue }
            assembler.take(header, bytes: packet.span.bytes) {
                found.append($0.bytes.withUnsafeBytes { Bytes($0) })
            }
        }
        return found
    }

    /// True when the continuity counters of `pid` count up.
    static func isContinuous(_ pid: UInt16, in packets: [Bytes]) -> Bool {
        let counters = packets.filter { Multiplex.pid(of: $0) == pid }.map { $0[3] & 15 }
        return zip(counters, counters.dropFirst()).allSatisfy { ($0 + 1) & 15 == $1 }
    }
}
