package import FreshetCore

/// A model of the buffer in which a stream's bytes wait in a decoder. Each frame leaves it whole when it is decoded.
///
/// A sender adds the frames when it learns of them, and notes their bytes when it sends them. Times are ticks of 27 MHz.
package struct DecoderBuffer: ~Copyable {
    /// A frame that is not yet decoded.
    package struct Frame {
        package let time: Int64
        package var byteCount = 0
    }

    /// Its size in bytes; `nil` where that is not known, or a frame is larger.
    package private(set) var size: Int?
    /// The frames in the order of decoding, whether they have been sent or not.
    package private(set) var frames = FixedRing<Frame>(capacity: 512)
    /// The bytes that were sent, less those of the frames that were decoded.
    package private(set) var level = 0

    /// An empty buffer of unknown size.
    package init() {}

    /// How many more bytes fit.
    package var freeByteCount: Int? { size.map { $0 - level } }

    /// The frames from here on are for a buffer of `size`.
    package mutating func resize(to size: Int?) { self.size = size }

    /// Adds a frame that is decoded at `time`.
    package mutating func beginFrame(at time: Int64) {
        if frames.isFull { removeFirst() }
        let last = frames.isEmpty ? time : frames[frames.count - 1].time
        frames.append(Frame(time: max(time, last)))
    }

    /// The last frame has `byteCount` more bytes.
    package mutating func extendFrame(by byteCount: Int) {
        guard !frames.isEmpty else { return level -= byteCount }
        frames[frames.count - 1].byteCount += byteCount
        if frames[frames.count - 1].byteCount > size ?? .max { size = nil }
    }

    /// So many bytes were sent.
    package mutating func noteSent(_ byteCount: Int) { level += byteCount }

    /// Removes the frames that are decoded by `time`.
    package mutating func advance(to time: Int64) {
        while !frames.isEmpty, frames[0].time <= time { removeFirst() }
    }

    private mutating func removeFirst() { level -= frames.popFirst()?.byteCount ?? 0 }
}
