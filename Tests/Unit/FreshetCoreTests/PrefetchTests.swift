import Testing

@testable import FreshetCore

struct PrefetchTests {
    /// A toolchain that lays arrays out otherwise would break nothing, and make large simulations slow without a word.
    @Test("An array's elements are where they are asked for")
    func arrayLayout() {
        let numbers = (0..<100).map { UInt16($0) }
        let place = ArrayPlace(numbers)
        numbers.withUnsafeBytes { #expect($0.baseAddress == place.elements) }
    }

    @Test("Asking for memory that is not there does not end the process")
    func anyAddress() async {
        await #expect(processExitsWith: .success) {
            ArrayPlace([Int]()).prefetch(from: 1 << 44, byteCount: 4096)
        }
    }
}
