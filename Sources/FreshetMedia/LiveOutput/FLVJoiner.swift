import FreshetCore

/// Joins the FLV files of one muxer after the other into one stream that starts at time zero (FLV 10.1, annex E).
///
/// The muxers must share a clock and write their frames above time zero. A later file loses its header, its metadata,
/// which FFmpeg would take for a subtitle track, and the sequence headers that have not changed. The others, which a muxer
/// writes at time zero, get the time of the frame that follows them.
final class FLVJoiner: MuxedBytes {
    private static let fileHeaderByteCount = 13
    private static let tagHeaderByteCount = 11
    /// Each tag is followed by its size.
    private static let tagTrailerByteCount = 4
    private static let scriptTagType: UInt8 = 18

    private let output: MuxedBytes
    /// What the muxer has written and is not passed on yet.
    private var pending: [UInt8] = []
    /// The bytes at the front of `pending` that are whole tags and wait for a frame.
    private var heldByteCount = 0
    private var awaitsFileHeader = true
    /// The muxer's timestamp of the last frame; `nil` before the first.
    private var lastStamp: UInt32?
    /// Milliseconds from the first frame to the last one.
    private var time: Int64 = 0
    /// The last time written for each tag type.
    private var lastTimes: [UInt8: Int64] = [:]
    private var fileHeader: [UInt8] = []
    /// The sequence headers of this file, and of the last one that had a frame.
    private var headers: [[UInt8]] = []
    private var sentHeaders: [[UInt8]] = []

    /// A joiner that writes to `output`.
    init(into output: MuxedBytes) { self.output = output }

    /// What follows is from a new muxer. The headers of a file without frames are dropped.
    func beginFile() {
        pending.removeAll(keepingCapacity: true)
        (heldByteCount, awaitsFileHeader, headers) = (0, true, [])
    }

    override func write(_ bytes: UnsafeRawBufferPointer) -> Int32 {
        pending.append(contentsOf: bytes)
        if awaitsFileHeader {
            guard pending.count >= FLVJoiner.fileHeaderByteCount else { return 0 }
            if lastStamp == nil { fileHeader = Array(pending[..<FLVJoiner.fileHeaderByteCount]) }
            pending.removeFirst(FLVJoiner.fileHeaderByteCount)
            awaitsFileHeader = false
        }
        var (readyEnd, start) = (0, heldByteCount)
        while let end = endOfTag(at: start) {
            let stamp = number(at: start + 4) | UInt32(pending[start + 7]) << 24
            if stamp == 0 {
                let tag = Array(pending[start..<end])
                headers.append(tag)
                if sentHeaders.contains(tag) || (tag[0] == FLVJoiner.scriptTagType && lastStamp != nil) {
                    pending.removeSubrange(start..<end)
                    continue
                }
            } else {
                sentHeaders = headers
                advance(to: stamp)
                while readyEnd < end, let next = endOfTag(at: readyEnd) {
                    setTime(ofTagAt: readyEnd)
                    readyEnd = next
                }
            }
            start = end
        }
        heldByteCount = start - readyEnd
        if readyEnd == 0 { return 0 }
        defer { pending.removeFirst(readyEnd) }
        let code = fileHeader.isEmpty ? 0 : fileHeader.withUnsafeBytes(output.write)
        fileHeader = []
        return code < 0 ? code : pending[..<readyEnd].withUnsafeBytes(output.write)
    }

    /// Where the tag at `start` ends; `nil` when it is not whole yet.
    private func endOfTag(at start: Int) -> Int? {
        guard start + FLVJoiner.tagHeaderByteCount <= pending.count else { return nil }
        let end =
            start + FLVJoiner.tagHeaderByteCount + Int(number(at: start + 1)) + FLVJoiner.tagTrailerByteCount
        return end <= pending.count ? end : nil
    }

    /// The 24-bit number at `offset`.
    private func number(at offset: Int) -> UInt32 {
        pending[offset..<offset + 3].reduce(0) { $0 << 8 | UInt32($1) }
    }

    /// FFmpeg's timestamps wrap at 31 bits, after 24 days.
    private func advance(to stamp: UInt32) {
        time += Int64(Int32(bitPattern: (stamp &- (lastStamp ?? stamp)) << 1) >> 1)
        lastStamp = stamp
    }

    /// Gives a tag the current time. Servers refuse a track whose time goes back.
    private func setTime(ofTagAt start: Int) {
        let time = max(time, lastTimes[pending[start]] ?? 0)
        lastTimes[pending[start]] = time
        for index in 0..<3 {
            pending[start + 4 + index] = UInt8(truncatingIfNeeded: time >> (16 - 8 * index))
        }
        pending[start + 7] = UInt8(truncatingIfNeeded: time >> 24) & 0x7F
    }
}
