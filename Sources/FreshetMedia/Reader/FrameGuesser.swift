import CFFmpeg

/// Takes a PES packet of video for a whole frame, a frame's time before the parser can prove that.
///
/// It guesses only after the writer has kept to that rule for some frames. It needs more of them after each exception, and
/// stops for good once a guess that it has given was wrong. The parser's frames are not affected.
struct FrameGuesser {
    /// Muxers that state lengths split a frame here, so such a PES packet is probably not all of it.
    private static let splitByteCounts = 65_000...65_536

    /// The PES packet that the parser's next frame is expected to be.
    private var expected: (decode: Int64, byteCount: Int)?
    /// That packet as a frame, until it is taken.
    private var guess: Sample?
    private var isGiven = false
    private var matchCount = 0
    private var probationCount = 4

    /// Notes the PES packet `sample`, in which one frame begins and none ends but the one before.
    mutating func expect(_ sample: Sample, mayGive: Bool) {
        let bytes = sample.bytes
        guard expected == nil, sample.packet.pointee.dts != unknownTimestamp,
            bytes.starts(with: [0, 0, 1]) || bytes.starts(with: [0, 0, 0, 1]),
            !FrameGuesser.splitByteCounts.contains(bytes.count)
        else { return }
        expected = (sample.packet.pointee.dts, bytes.count)
        guess = mayGive && matchCount >= probationCount ? sample : nil
    }

    /// More of the frame has come, so a guess that is not yet taken is known to be wrong.
    mutating func withdraw() { guess = nil }

    /// Compares the parser's next `frame` with what was expected, and marks it if it is that.
    mutating func check(_ frame: Sample) {
        guess = nil
        guard let (decode, byteCount) = expected.take() else { return }
        // A start code's first zero may be counted to either frame.
        frame.confirmsGuess = frame.packet.pointee.dts == decode && abs(frame.bytes.count - byteCount) <= 1
        if frame.confirmsGuess {
            matchCount += 1
        } else {
            matchCount = 0
            probationCount = isGiven || probationCount > 1 << 30 ? .max : probationCount * 4
        }
        isGiven = false
    }

    /// The frame that the last PES packet is taken for, once.
    mutating func take() -> Sample? {
        if guess != nil { isGiven = true }
        return guess.take()
    }
}
