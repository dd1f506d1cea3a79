import FreshetEngine
import FreshetNet
import Testing

@testable import FreshetService

@Suite struct MisplacedKeysTests {
    @Test(
        arguments: Array(
            ["to: 'rmtp://127.0.0.1/live/KEY'", "to: ['rtmp://127.0.0.1/live/a', 'KEY']", "access: 'KEY'"]
                .enumerated()))
    func `an error does not show a key in the wrong place`(number: Int, setting: String) throws {
        let key = "misplaced-key-000\(number)"
        let text = "{ channels: { a: { source: 'a.ts', \(setting.replacing("KEY", with: key)) } } }"
        let error = try #require(throws: (any Error).self) {
            try ServiceConfiguration(path: "s") { _ in text }
        }
        #expect(!SafeText.line("\(error)").contains(key))
    }
}
