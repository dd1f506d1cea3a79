import Testing

@testable import FreshetMedia

@Suite struct PictureSizeTests {
    @Test(arguments: [
        ("720p", 1280, 720), ("480P", 854, 480), ("640x640", 640, 360), ("4000x2160", 3840, 2160),
    ])
    func `a picture keeps its shape`(text: String, width: Int32, height: Int32) throws {
        #expect(try PictureSize(text).fitting((1920, 1080)) == (width, height))
    }

    @Test(arguments: ["720", "p", "x720", "1280x", "8p", "1x2x3", "1280x720p", "-720p", "99999x720"])
    func `another text is refused`(text: String) {
        #expect(throws: (any Error).self) { try PictureSize(text) }
    }
}
