extension Optional where Wrapped: ~Copyable {
    /// What `body` says of the value, if there is one. Optional chaining would consume a borrowed move-only value.
    @inlinable @inline(__always)
    package func peek<Result>(_ body: (borrowing Wrapped) -> Result) -> Result? {
        switch self {
        case .some(let value): body(value)
        case .none: nil
        }
    }
}
