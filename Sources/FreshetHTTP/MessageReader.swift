internal import CHTTP

/// Collects one message from the parser's callbacks, within limits, and checks it.
final class MessageReader {
    private static let targetByteLimit = 8 << 10
    /// The headers, and 32 bytes for the method, the version and line ends.
    private static let headByteLimit = 32 << 10 + 32
    private static let bodyByteLimit = 64 << 10
    /// A body with its chunk sizes, chunk extensions and trailers.
    private static let framedBodyByteLimit = 512 << 10

    /// What has been read so far.
    private(set) var message = HTTPMessage()
    /// The client waits for status 100 before it sends the body. The caller resets this when it has sent that.
    var awaitsContinue = false
    private let isResponse: Bool
    private var parser: OpaquePointer?
    private var target: [UInt8] = []
    /// The header that is arriving. It has no value while its name is.
    private var name: [UInt8] = []
    private var value: [UInt8]?
    private var byteCount = 0
    private var normalizer = HeadNormalizer()
    private var hasHead = false
    private var isComplete = false
    private var refusal: HTTPRefusal?

    /// A reader of a request, or of a response that ends with its head.
    init(isResponse: Bool = false) {
        self.isResponse = isResponse
        parser = chttp_parser_open(
            isResponse,
            { owner, part, bytes, count in
                Unmanaged<MessageReader>.fromOpaque(owner).takeUnretainedValue()
                    .visit(part, UnsafeRawBufferPointer(start: bytes, count: count))
            }, Unmanaged.passUnretained(self).toOpaque())
    }

    deinit { chttp_parser_close(parser) }

    /// Consumes `input` up to the end of the message. Returns `nil` while that is incomplete.
    func read(from input: inout ByteQueue) throws(HTTPRefusal) -> HTTPMessage? {
        while !input.isEmpty, refusal == nil, !isComplete {
            input.consume { hasHead ? parse($0) : normalizer.pass($0, to: parse) }
        }
        if let refusal { throw refusal }
        return isComplete ? message : nil
    }

    /// How many more bytes the message may have.
    private var remainingByteCount: Int {
        Self.headByteLimit + target.count + (hasHead ? Self.framedBodyByteLimit : 0) - byteCount
    }

    private func parse(_ bytes: UnsafeRawBufferPointer) -> Int {
        guard let parser, let start = bytes.baseAddress else {
            refusal = HTTPRefusal(503, "the server is out of memory")
            return 0
        }
        let progress = chttp_parser_feed(parser, start, min(bytes.count, remainingByteCount))
        byteCount += progress.byte_count
        guard refusal == nil, !isComplete else { return progress.byte_count }
        let next = Unicode.Scalar(bytes.dropFirst(progress.byte_count).first ?? 0)
        if progress.is_error_in_method, next == " " || ("A"..."Z").contains(next) {
            refusal = HTTPRefusal(501, "the request's method is not known")
        } else if let error = progress.error {
            refusal = HTTPRefusal(400, String(cString: error))
        } else if remainingByteCount == 0, hasHead {
            endWithoutBody()
        } else if remainingByteCount == 0 {
            refusal = HTTPRefusal(431, "the request's headers are larger than 32 KB")
        }
        return progress.byte_count
    }

    /// Returns false to stop the parser.
    private func visit(_ part: chttp_part, _ bytes: UnsafeRawBufferPointer) -> Bool {
        do {
            switch part {
            case .target: try appendToTarget(bytes)
            // Trailers do not count as headers.
            case .name where hasHead, .value where hasHead: break
            case .name:
                try endHeader()
                name += bytes
            case .value:
                if value == nil { value = [] }
                value? += bytes
            case .head: try endHead()
            case .body:
                message.body? += bytes
                if message.body?.count ?? 0 > Self.bodyByteLimit { endWithoutBody() }
            case .end: isComplete = true
            }
        } catch { refusal = error }
        return refusal == nil && !isComplete
    }

    private func appendToTarget(_ bytes: UnsafeRawBufferPointer) throws(HTTPRefusal) {
        if target.isEmpty, let parser { message.method = String(cString: chttp_parser_head(parser).method) }
        guard target.count + bytes.count <= Self.targetByteLimit else {
            throw HTTPRefusal(414, "the URL is longer than 8 KB")
        }
        target += bytes
    }

    private func endHeader() throws(HTTPRefusal) {
        guard var bytes = value.take() else { return }
        defer { name.removeAll(keepingCapacity: true) }
        // http-parser allows both; RFC 9112 §5.1 and RFC 9110 §5.5 do not.
        if name.contains(UInt8(ascii: " ")) { throw HTTPRefusal(400, "a header's name contains a space") }
        if bytes.contains(0) { throw HTTPRefusal(400, "a header contains a zero byte") }
        guard let header = HTTPMessage.Header(rawValue: String(decoding: name, as: UTF8.self).lowercased())
        else { return }
        if header == .host, message.headers[.host] != nil {
            throw HTTPRefusal(400, "the request has two Host headers")
        }
        while bytes.last == UInt8(ascii: " ") || bytes.last == UInt8(ascii: "\t") { bytes.removeLast() }
        let separator = message[header].isEmpty ? "" : ", "
        message.headers[header, default: ""] += separator + String(decoding: bytes, as: UTF8.self)
    }

    private func endHead() throws(HTTPRefusal) {
        guard let head = parser.map(chttp_parser_head) else { return }
        try endHeader()
        hasHead = true
        message.target = String(decoding: target, as: UTF8.self)
        message.status = Int(head.status)
        message.isHTTP11 = head.major_version == 1 && head.minor_version >= 1
        message.isUpgrade = head.is_upgrade
        // http-parser is lenient about the line ends of chunks. A proxy might disagree with it about where such a
        // body ends, so no request may follow one (RFC 9112 §11.2).
        message.isPersistent = head.keeps_alive && !head.is_chunked
        if !isResponse { try checkRequest(head) }
        if isResponse ? !head.is_upgrade : head.content_length > Self.bodyByteLimit { endWithoutBody() }
    }

    private func checkRequest(_ head: chttp_head) throws(HTTPRefusal) {
        if head.major_version > 1 { throw HTTPRefusal(505, "this server speaks HTTP/1.1 and HTTP/1.0") }
        if message.method == "CONNECT" { throw HTTPRefusal(501, "this server is not a proxy") }
        // RFC 9112 §3.2.
        if message.isHTTP11, message.headers[.host] == nil {
            throw HTTPRefusal(400, "the request has no Host header")
        }
        if let encoding = message.headers[.transferEncoding],
            encoding.lowercased() != "chunked" || !head.is_chunked
        {
            throw HTTPRefusal(head.is_chunked ? 501 : 400, "the only supported Transfer-Encoding is chunked")
        }
        // HTTP/1.0 has no expectations (RFC 9110 §10.1.1).
        awaitsContinue = message.isHTTP11 && !message[.expect].isEmpty
        if awaitsContinue, message[.expect].lowercased() != "100-continue" {
            throw HTTPRefusal(417, "the only supported expectation is 100-continue")
        }
    }

    private func endWithoutBody() {
        message.body = nil
        message.isPersistent = false
        isComplete = true
    }
}
