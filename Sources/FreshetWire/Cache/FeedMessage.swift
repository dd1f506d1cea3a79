/// What a client asks of a holder's feed. It has one request open at a time, and each ends with a ``FeedDone``.
package struct FeedRequest: Equatable, Sendable {
    /// The most ranges in one request.
    package static let rangeLimit = 64
    /// The longest that a holder waits for packets that are still to come.
    package static let waitLimit: Int64 = 5_000

    /// The stream's SSRC.
    package var epoch: UInt32
    /// From the coordinator; `nil` only for a request to the member's own cache.
    package var admissionToken: AdmissionToken?
    /// The packets wanted.
    package var ranges = RangeSet<Int64>()
    /// How long the holder waits for wanted packets that its live stream has not reached.
    package var waitMilliseconds: Int64 = 0
    /// Requests no packets, but the last keyframe that is at least this long before the newest packet held.
    package var backMilliseconds: Int64?

    /// A request for nothing yet.
    package init(epoch: UInt32) { self.epoch = epoch }

    /// Parses a `fetch` message.
    package init(parsing text: RawSpan) throws(JSONError) {
        let fields = try JSONFields(text, type: "fetch")
        epoch = try fields.epoch("epoch")
        admissionToken = AdmissionToken(hexadecimal: try fields.string("ticket", default: ""))
        waitMilliseconds = try fields.integer("wait", in: 0...FeedRequest.waitLimit, default: 0)
        backMilliseconds = try fields.sequence("back")
        let bounds = try fields.integers("ranges", of: Int64.self, countLimit: 2 * FeedRequest.rangeLimit)
        for index in stride(from: 0, to: bounds.count, by: 2) {
            guard index + 1 < bounds.count, bounds[index] >= 0, bounds[index] <= bounds[index + 1],
                bounds[index + 1] < FeedRecord.numberLimit
            else { throw JSONError("'ranges' of 'fetch' is not a list of first and last sequence numbers") }
            ranges.insert(contentsOf: bounds[index]..<bounds[index + 1] + 1)
        }
    }

    /// The message as JSON text.
    package var text: [UInt8] {
        JSONWriter.message("fetch") { writer in
            writer.member("epoch", epoch)
            if let admissionToken { writer.member("ticket", admissionToken.hexadecimal) }
            if let backMilliseconds { writer.member("back", backMilliseconds) }
            if waitMilliseconds > 0 { writer.member("wait", waitMilliseconds) }
            writer.member("ranges", ranges.ranges.flatMap { [$0.lowerBound, $0.upperBound - 1] })
        }
    }
}

/// Ends the answer to a ``FeedRequest``. The holder lacks the wanted packets that it has not sent.
package struct FeedDone: Equatable, Sendable {
    /// The newest packet held.
    package var last: Int64?
    /// The keyframe that was requested, or else the first packet held after those wanted.
    package var next: Int64?
    /// The holder still receives this epoch.
    package var isLive = false
    /// The holder has stopped receiving this epoch before its end.
    package var isInterrupted = false

    /// An answer with these values.
    package init(last: Int64? = nil, next: Int64? = nil, isLive: Bool = false) {
        self.last = last
        self.next = next
        self.isLive = isLive
    }

    /// Parses a `done` message.
    package init(parsing text: RawSpan) throws(JSONError) {
        let fields = try JSONFields(text, type: "done")
        last = try fields.sequence("last")
        next = try fields.sequence("next")
        isLive = try fields.boolean("live", default: false)
        isInterrupted = try fields.boolean("interrupted", default: false)
    }

    /// The message as JSON text.
    package var text: [UInt8] {
        JSONWriter.message("done") { writer in
            if let last { writer.member("last", last) }
            if let next { writer.member("next", next) }
            writer.member("live", isLive)
            if isInterrupted { writer.member("interrupted", true) }
        }
    }
}

/// One packet in a binary message of a feed: its 64-bit sequence number, its length in 16 bits, and the RTP packet.
package struct FeedRecord: Equatable, Sendable {
    /// Bytes before the packet.
    package static let headerByteCount = 10
    /// Sequence numbers are below this, so a binary message starts with a zero byte and a text message does not.
    package static let numberLimit: Int64 = 1 << 52

    /// The source's sequence number.
    package let number: Int64
    /// Where the packet is in the message. The next record follows it.
    package let packet: Range<Int>

    /// The record at `offset` of `message`; `nil` when it is cut short or its number is out of range.
    package init?(parsing message: RawSpan, at offset: Int) {
        let start = offset + FeedRecord.headerByteCount
        guard offset >= 0, start <= message.byteCount else { return nil }
        number = Int64(bitPattern: message.uint64(at: offset))
        packet = start..<start + Int(message.uint16(at: offset + 8))
        guard (0..<FeedRecord.numberLimit).contains(number), packet.upperBound <= message.byteCount else {
            return nil
        }
    }

    /// Appends the header of a record to `message`.
    package static func appendHeader(number: Int64, byteCount: Int, to message: inout [UInt8]) {
        for shift in stride(from: 56, through: 0, by: -8) {
            message.append(UInt8(truncatingIfNeeded: number >> Int64(shift)))
        }
        message.append(UInt8(truncatingIfNeeded: byteCount >> 8))
        message.append(UInt8(truncatingIfNeeded: byteCount))
    }
}

extension JSONFields {
    /// The members of the message in `text`, which must be of `type`.
    init(_ text: RawSpan, type: String) throws(JSONError) {
        try self.init(try JSONParser.parse(text), of: type)
        guard try string("type", byteCountLimit: 32) == type else {
            throw JSONError("a '\(type)' message was expected")
        }
    }

    func epoch(_ name: String) throws(JSONError) -> UInt32 {
        try integer(name, in: 0...UInt32.max, default: 0)
    }

    func sequence(_ name: String) throws(JSONError) -> Int64? {
        has(name) ? try integer(name, in: 0...FeedRecord.numberLimit - 1) : nil
    }

    func count(_ name: String) throws(JSONError) -> Int64 { try sequence(name) ?? 0 }
}

extension JSONWriter {
    /// The text of a message of `type`; `body` writes its other members.
    static func message(_ type: String, _ body: (inout JSONWriter) -> Void) -> [UInt8] {
        var writer = JSONWriter()
        writer.object { writer in
            writer.member("type", type)
            body(&writer)
        }
        return writer.bytes
    }
}
