internal import FreshetMedia

extension FileRule {
    /// The rule for the stages that this thread is making. A stage takes it in its `init`.
    static var current: FileRule { RunHost.current?.fileRule ?? .unrestricted }
}
