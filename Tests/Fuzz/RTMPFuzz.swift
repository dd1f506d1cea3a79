import FreshetRTMP

/// RTMP after the handshake: the outcome does not depend on how the bytes are cut, and the FLV has only whole tags.
func fuzzRTMP(_ bytes: [UInt8]) {
    let whole = runSession(bytes, pieceSize: max(1, bytes.count))
    precondition(whole == runSession(bytes, pieceSize: 1 + Int(bytes.last ?? 0)))
    for flv in whole.streams where !flv.isEmpty {
        precondition(flv.starts(with: "FLV".utf8))
        var position = 13
        while position < flv.count {
            precondition([8, 9, 18].contains(flv[position]))
            position += 15 + flv[position + 1...position + 3].reduce(0) { $0 << 8 | Int($1) }
        }
        precondition(position == flv.count)
    }
}

private func runSession(_ bytes: [UInt8], pieceSize: Int) -> (events: [RTMPSession.Event], streams: [[UInt8]])
{
    var session = RTMPSession(level: .enhancedVideo)
    var (events, streams) = ([RTMPSession.Event](), [[UInt8]]())
    session.receive(ArraySlice(repeating: 3, count: 1 + 2 * 1536))
    do {
        for start in stride(from: 0, to: bytes.count, by: pieceSize) {
            session.receive(bytes[start...].prefix(pieceSize))
            while let event = try session.next() {
                events.append(event)
                guard case .publish(let path) = event else { continue }
                precondition(!path.key.utf8.contains(UInt8(ascii: "/")))
                _ = path.name { $0 == "show" }
                streams.append(session.flv)
                session.flv = []
                session.accept()
            }
        }
    } catch { session.refuse(error.message) }
    return (events, streams + [session.flv])
}
