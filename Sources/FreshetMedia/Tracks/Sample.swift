import CFFmpeg
import FreshetCore

/// A coded frame: one AVPacket, freed with this object. One thread has it at a time.
final class Sample {
    /// What libavcodec's parser has found in a picture.
    struct Parsed {
        var isIntra = false
        /// The picture order count of H.264 and HEVC.
        var orderCount: Int32 = 0
    }

    /// Bits of the packet's flags that FFmpeg does not use, and copies with the others.
    private static let pauseFlag: Int32 = 1 << 30
    private static let lagFlag: Int32 = 1 << 29
    private static let guessFlag: Int32 = 1 << 28

    /// FFmpeg's packet.
    let packet: UnsafeMutablePointer<AVPacket>
    /// Stays with this object: a copy does not have it.
    var parsed = Parsed()
    /// When a frame of a live output has reached the channel. A copy does not have it.
    var arrival: Instant?
    /// How far a frame of a transport stream was ahead of the PCR, in microseconds. A copy does not have it.
    var clockLead: Int64?
    private var isOwner = true

    /// Takes over `packet`.
    init(owning packet: UnsafeMutablePointer<AVPacket>) { self.packet = packet }

    /// An empty frame.
    convenience init(_ ffmpeg: FFmpeg) throws(StageError) {
        guard let packet = ffmpeg.calls.av_packet_alloc() else { throw .failure("out of memory for a frame") }
        self.init(owning: packet)
    }

    /// A frame with a copy of `bytes`, and no times.
    convenience init(_ ffmpeg: FFmpeg, bytes: ArraySlice<UInt8>) throws(StageError) {
        try self.init(ffmpeg)
        guard ffmpeg.calls.av_new_packet(packet, Int32(bytes.count)) >= 0 else {
            throw .failure("out of memory for a frame")
        }
        bytes.withUnsafeBytes {
            UnsafeMutableRawBufferPointer(start: packet.pointee.data, count: $0.count).copyMemory(from: $0)
        }
    }

    /// A second reference to what `packet` holds; `nil` when there is no memory for it.
    convenience init?(_ ffmpeg: FFmpeg, copying packet: UnsafeMutablePointer<AVPacket>) {
        guard let copy = ffmpeg.calls.av_packet_clone(packet) else { return nil }
        self.init(owning: copy)
    }

    deinit { if isOwner { cffmpeg_release_packet(packet) } }

    private subscript(flag flag: Int32) -> Bool {
        get { packet.pointee.flags & flag != 0 }
        set { packet.pointee.flags = packet.pointee.flags & ~flag | (newValue ? flag : 0) }
    }

    /// The number of its track.
    var track: Int {
        get { Int(packet.pointee.stream_index) }
        set { packet.pointee.stream_index = Int32(newValue) }
    }
    /// True when it is known to be on the clock of the frames before it, however far it lags behind them.
    var isLagging: Bool {
        get { self[flag: Sample.lagFlag] }
        set { self[flag: Sample.lagFlag] = newValue }
    }
    /// The coded data.
    var bytes: UnsafeRawBufferPointer {
        UnsafeRawBufferPointer(start: packet.pointee.data, count: Int(packet.pointee.size))
    }
    /// True when decoding can start here.
    var isKeyframe: Bool { packet.pointee.flags & AV_PKT_FLAG_KEY != 0 }
    /// True for a frame that is decoded and not shown.
    var isHidden: Bool { packet.pointee.flags & AV_PKT_FLAG_DISCARD != 0 }
    /// True for the first frame after a gap through which the PCR has run, so that the gap is no jump of the clock.
    var followsPause: Bool {
        get { self[flag: Sample.pauseFlag] }
        set { self[flag: Sample.pauseFlag] = newValue }
    }
    /// True for the last frame of a live stream, if nothing shows that it is whole.
    var mayBeCutShort: Bool {
        get { self[flag: AV_PKT_FLAG_CORRUPT] }
        set { self[flag: AV_PKT_FLAG_CORRUPT] = newValue }
    }
    /// True for a picture that is just what ``FrameGuesser`` has taken its PES packet for.
    var confirmsGuess: Bool {
        get { self[flag: Sample.guessFlag] }
        set { self[flag: Sample.guessFlag] = newValue }
    }

    /// A second reference to the coded data, with times and flags of its own.
    func copy(_ ffmpeg: FFmpeg) throws(StageError) -> Sample {
        guard let copy = Sample(ffmpeg, copying: packet) else { throw .failure("out of memory for a frame") }
        return copy
    }

    /// Replaces the coded data; times and flags stay.
    func setBytes(_ bytes: [UInt8], _ ffmpeg: FFmpeg) throws(StageError) {
        let other = try Sample(ffmpeg)
        guard ffmpeg.calls.av_new_packet(other.packet, Int32(bytes.count)) >= 0,
            ffmpeg.calls.av_packet_copy_props(other.packet, packet) >= 0
        else { throw .failure("out of memory for a frame") }
        other.packet.pointee.data.update(from: bytes, count: bytes.count)
        ffmpeg.calls.av_packet_unref(packet)
        ffmpeg.calls.av_packet_move_ref(packet, other.packet)
    }

    /// Hands the frame to `carrier`, which frees it with its last copy. This object must not be used afterwards.
    func attach(to carrier: inout Packet) {
        isOwner = false
        carrier.unsafeAttach(
            packet, release: { cffmpeg_release_packet($0) }, duplicate: { cffmpeg_clone_packet($0) })
    }
}
