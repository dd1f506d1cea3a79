import CFFmpeg

/// Passes a muxer's bytes to a closure, until that returns false.
final class ForwardedBytes: MuxedBytes {
    private(set) var isUnwanted = false
    private let body: (UnsafeRawBufferPointer) -> Bool

    init(_ body: @escaping (UnsafeRawBufferPointer) -> Bool) { self.body = body }

    override func write(_ bytes: UnsafeRawBufferPointer) -> Int32 {
        isUnwanted = isUnwanted || !body(bytes)
        return isUnwanted ? Int32(CFFMPEG_EXIT) : 0
    }
}
