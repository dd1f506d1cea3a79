import CFFmpeg

/// The size and the frame rate of video, as it is shown.
struct VideoShape {
    /// What a list of pictures has: HD.
    static let usual = VideoShape(width: 1920, height: 1080)

    var width: Int32
    var height: Int32
    var pixelAspect = PixelAspect(AVRational(num: 1, den: 1))
    var frameRate = AVRational(num: 25, den: 1)

    /// The width of the picture on a screen, divided by its height.
    var displayAspect: Double { Double(width) * pixelAspect.value / Double(height) }

    /// The largest even size within this shape for a picture with the display aspect ratio `aspect`. A picture that nearly
    /// fits is stretched.
    func size(fitting aspect: Double) -> (width: Int32, height: Int32) {
        let ratio = aspect / displayAspect
        guard abs(ratio - 1) > 0.01 else { return (width, height) }
        func scaled(_ length: Int32, by factor: Double) -> Int32 {
            max(2, Int32(Double(length) * min(1, factor) + 0.5) & ~1)
        }
        return (scaled(width, by: ratio), scaled(height, by: 1 / ratio))
    }
}

extension VideoShape {
    /// The shape of `track` when it is upright. Its size is even, as 4:2:0 needs.
    init(_ track: MediaTrack) {
        self.init(
            width: max(2, track.parameters.pointee.width & ~1),
            height: max(2, track.parameters.pointee.height & ~1), pixelAspect: track.pixelAspect)
        if track.orientation.isTransposed {
            swap(&width, &height)
            pixelAspect = pixelAspect.inverse
        }
        if track.hasFrameRate { frameRate = track.attributes.frameRate }
    }
}
