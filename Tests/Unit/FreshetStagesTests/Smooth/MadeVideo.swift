import FreshetCore
import FreshetWire

/// A transport stream as Freshet's muxer writes it: 25 frames a second on PID 256, each with a PCR 100 ms before its DTS,
/// and audio on PID 257.
struct MadeVideo {
    static let frameTicks: Int64 = 40 * 27_000

    private(set) var bytes: [UInt8] = []
    /// The PCR of the next frame.
    var time: Int64 = 27_000_000 * 100
    /// How far the DTS is ahead of the PCR.
    var lead: Int64 = 100 * 27_000
    var audioType: UInt8 = 0x0F
    var hasVideo = true
    /// The size of a DVB subtitle on PID 258, which comes every two seconds.
    var subtitleByteCount = 0
    /// The video has only its PCRs.
    var isPaused = false
    var programCount = 1
    /// The next PCR has the discontinuity indicator.
    var isJump = false
    /// The video has a PCR in every frame with this period.
    var referencePeriod = 1
    private var frameCount = 0
    private var counters: [UInt16: UInt8] = [:]
    private var random = PRNG(seed: 1)

    /// Adds `seconds` with a keyframe of `keyframe` bytes every two, and other frames of `other`.
    mutating func add(seconds: Int, keyframe: Int, other: Int) {
        for index in 0..<seconds * 25 {
            addFrame(index % 50 == 0 ? keyframe : other, isKeyframe: index % 50 == 0)
        }
    }

    mutating func addFrame(_ byteCount: Int, isKeyframe: Bool = false) {
        if isKeyframe || frameCount % 3 == 0 { addTables() }
        let reference = frameCount % referencePeriod == 0 ? time : nil
        if isPaused {
            bytes += ClockReference.packet(pid: 256, ticks: time)
        } else if hasVideo {
            addPES(pid: 256, byteCount, at: time + lead, reference: reference, isKeyframe: isKeyframe)
        }
        addPES(pid: 257, 300, at: time + lead, reference: hasVideo ? nil : reference, isKeyframe: false)
        addPES(pid: 257, 300, at: time + lead + MadeVideo.frameTicks / 2, reference: nil, isKeyframe: false)
        if subtitleByteCount > 0, frameCount % 50 == 25 {
            addPES(pid: 258, subtitleByteCount, at: time + lead, reference: nil, isKeyframe: false)
        }
        time += MadeVideo.frameTicks
        frameCount += 1
    }

    /// The next packet of `pid` follows a lost one.
    mutating func lose(pid: UInt16) { counters[pid, default: 0] += 1 }

    private mutating func addTables() {
        let programs = (0..<UInt8(programCount)).flatMap { [0, $0 + 1, 0xF0, $0] as [UInt8] }
        addSection(pid: 0, table: 0, programs)
        let video: [UInt8] = hasVideo ? [0x1B, 0xE1, 0, 0xF0, 0] : []
        let subtitles: [UInt8] = subtitleByteCount > 0 ? [6, 0xE1, 2, 0xF0, 2, 0x59, 0] : []
        let streams = video + [audioType, 0xE1, 1, 0xF0, 0] + subtitles
        addSection(pid: 0x1000, table: 2, [0xE1, hasVideo ? 0 : 1, 0xF0, 0] + streams)
    }

    private mutating func addSection(pid: UInt16, table: UInt8, _ body: [UInt8]) {
        var section = [table, 0xB0, UInt8(body.count + 9), 0, 1, 0xC1 | (audioType & 7) << 1, 0, 0] + body
        let checksum = SectionChecksum.of(section.span.bytes)
        section.append(bigEndian: checksum)
        addPackets(pid: pid, [0] + section + repeatElement(0xFF, count: 183 - section.count), field: [])
    }

    private mutating func addPES(
        pid: UInt16, _ count: Int, at due: Int64, reference: Int64?, isKeyframe: Bool
    ) {
        let stamp = due / 300 & (1 << 33 - 1)
        var pes: [UInt8] = [0, 0, 1, pid == 256 ? 0xE0 : 0xC0, 0, 0, 0x80, 0x80, 5]
        pes += [0x21 | UInt8(stamp >> 30) << 1, UInt8(stamp >> 22 & 0xFF), UInt8(stamp >> 14 & 0xFE) | 1]
        pes += [UInt8(stamp >> 7 & 0xFF), UInt8(stamp << 1 & 0xFE) | 1]
        for _ in 0..<count { pes.append(UInt8(truncatingIfNeeded: random.next())) }
        let isMarked = reference != nil && exchange(&isJump, with: false)
        let flags: UInt8 = (isMarked ? 0x80 : 0) | (isKeyframe ? 0x40 : 0) | (reference == nil ? 0 : 0x10)
        addPackets(
            pid: pid, pes, field: flags == 0 ? [] : [0, flags] + (reference.map(MadeStream.clockField) ?? []))
    }

    private mutating func addPackets(pid: UInt16, _ payload: [UInt8], field first: [UInt8]) {
        var rest = payload[...]
        var field = first
        while !rest.isEmpty {
            let count = min(rest.count, 184 - field.count)
            while field.count < 184 - count { field.append(field.count < 2 ? 0 : 0xFF) }
            if !field.isEmpty { field[0] = UInt8(field.count - 1) }
            counters[pid] = (counters[pid, default: 0] + 1) & 15
            bytes += [0x47, UInt8(pid >> 8) | (rest.startIndex == 0 ? 0x40 : 0), UInt8(pid & 0xFF)]
            bytes += [(field.isEmpty ? 0x10 : 0x30) | counters[pid, default: 0]] + field + rest.prefix(count)
            rest = rest.dropFirst(count)
            field = []
        }
    }
}

/// What a decoder sees of a transport stream. Times are milliseconds of its PCR, by interpolation.
struct Decoded {
    struct Frame {
        var payload: [UInt8] = []
        var due: Double
        var first: Int
        var last = 0
    }

    private(set) var frames: [UInt16: [Frame]] = [:]
    private(set) var references: [(index: Int, time: Double)] = []
    /// The time of each packet.
    private(set) var times: [Double] = []
    /// Packets with stuffing that their frame goes on after.
    private(set) var innerStuffingCount = 0

    init(_ stream: [UInt8]) {
        var isStuffed: [UInt16: Bool] = [:]
        for index in 0..<stream.count / 188 {
            let bytes = Array(stream[index * 188..<index * 188 + 188])
            guard let packet = TSPacket(parsing: bytes.span.bytes) else { continue }
            if packet.flags.contains(.hasClockReference) {
                references.append((index, Double(packet.clockReference) / 27_000))
            }
            guard [256, 257].contains(packet.pid), packet.flags.contains(.hasPayload) else { continue }
            let payload = Array(bytes[packet.payloadOffset...])
            if packet.flags.contains(.startsUnit) {
                let due = Double(PESHeader(parsing: payload.span.bytes)?.presentationTime ?? 0) / 90
                frames[packet.pid, default: []].append(Frame(due: due, first: index))
            } else if isStuffed[packet.pid] == true {
                innerStuffingCount += 1
            }
            isStuffed[packet.pid] = packet.hasStuffing(bytes.span.bytes)
            guard let last = frames[packet.pid]?.indices.last else { continue }
            frames[packet.pid]?[last].payload += payload
            frames[packet.pid]?[last].last = index
        }
        times = Array(repeating: references.first?.time ?? 0, count: references.first?.index ?? 0)
        for (start, end) in zip(references, references.dropFirst()) {
            let step = (end.time - start.time) / Double(end.index - start.index)
            times += (0..<end.index - start.index).map { start.time + step * Double($0) }
        }
        times += repeatElement(references.last?.time ?? 0, count: stream.count / 188 - times.count)
    }

    func payloads(_ pid: UInt16) -> [[UInt8]] { frames[pid, default: []].map(\.payload) }

    /// From the least time by which a frame is whole before it is due, to the most by which one begins before that.
    func leads(_ pid: UInt16) -> ClosedRange<Double> {
        let all = frames[pid, default: []]
        return
            (all.map { $0.due - times[$0.last] }.min() ?? 0)...(all.map { $0.due - times[$0.first] }.max()
            ?? 0)
    }

    var referenceSteps: [Double] { zip(references, references.dropFirst()).map { $1.time - $0.time } }
}
