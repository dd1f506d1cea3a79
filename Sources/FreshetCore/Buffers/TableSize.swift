extension Int {
    /// This number of slots, rounded up to a power of two, so that a mask finds a number's slot; `least`, a power of two
    /// itself, at least.
    public func roundedUpToPowerOfTwo(atLeast least: Int = 1) -> Int {
        var size = least
        while size < self { size *= 2 }
        return size
    }
}
