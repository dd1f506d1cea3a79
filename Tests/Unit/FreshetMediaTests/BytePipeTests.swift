import Testing

@testable import FreshetMedia

struct BytePipeTests {
    @Test func `a read of a pipe ends at each boundary`() {
        let pipe = BytePipe(capacity: 64)
        let places = [5, 0, 7, 9].map { count in
            _ = [UInt8](repeating: 1, count: count).withUnsafeBytes { pipe.write($0, waiting: 0) }
            return pipe.markBoundary()
        }
        var buffer = [UInt8](repeating: 0, count: 8)
        let counts = (0..<5).map { _ in buffer.withUnsafeMutableBytes(pipe.readAvailable) }
        #expect(places == [5, 5, 12, 21] && counts == [5, 7, 8, 1, 0])
    }
}
