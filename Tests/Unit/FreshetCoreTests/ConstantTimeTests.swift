import FreshetCore
import Testing

struct ConstantTimeTests {
    @Test func `a secret matches only the same bytes`() {
        let texts = [
            "", "\0", "ke", "key", "Key", "kez", "key\0", "key\0key", "keykey", "\u{E9}", "e\u{301}",
        ]
        for given in texts.indices {
            for secret in texts.indices {
                #expect(ConstantTime.matches(texts[given], secret: texts[secret]) == (given == secret))
            }
        }
    }
}
