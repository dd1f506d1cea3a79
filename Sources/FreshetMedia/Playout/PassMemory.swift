/// What a loop remembers from one pass to the next. What a whole pass has not used is forgotten.
struct PassMemory<Key: Hashable, Value> {
    private var current: [Key: Value] = [:]
    private var previous: [Key: Value] = [:]

    /// The value of `key`, which is then kept for another pass.
    mutating func recall(_ key: Key) -> Value? {
        if let value = previous.removeValue(forKey: key) { current[key] = value }
        return current[key]
    }

    mutating func remember(_ value: Value, for key: Key) {
        previous[key] = nil
        current[key] = value
    }

    /// Begins the next pass, and returns what is forgotten.
    @discardableResult
    mutating func beginPass() -> [Value] {
        defer {
            previous = current
            current = [:]
        }
        return Array(previous.values)
    }
}
