/// Recorded time without a gap, as a viewer is told of it.
package struct RecordedSpan: Equatable, Sendable {
    /// In Unix milliseconds.
    package var times: Range<Int64>
    /// It has the channel's backup, and not its programme.
    package var isBackup = false
}
