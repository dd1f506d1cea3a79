/// Where and when a run of a source began, as `first` and `age` of `join`, `welcome` and `streamState`.
///
/// A member that was there before counts what it lacks of the beginning as lost.
package struct StreamOrigin: Equatable, Sendable {
    /// The number of the first packet.
    package var first: Int64
    /// How long before this message that packet was sent.
    package var ageMilliseconds: Int64

    /// An origin with these values; `nil` if the wire cannot carry them.
    package init?(first: Int64, ageMilliseconds: Int64) {
        guard (0..<FeedRecord.numberLimit).contains(first), (0..<1 << 42).contains(ageMilliseconds) else {
            return nil
        }
        (self.first, self.ageMilliseconds) = (first, ageMilliseconds)
    }

    /// The origin that `fields` name, if any.
    init?(_ fields: JSONFields) throws(JSONError) {
        guard let first = try fields.sequence("first"), let age = try fields.sequence("age") else {
            return nil
        }
        self.init(first: first, ageMilliseconds: age)
    }

    func write(into writer: inout JSONWriter) {
        writer.member("first", first)
        writer.member("age", ageMilliseconds)
    }
}
