/// What a member or a coordinator understands beyond the first release, as `features` of `join` and `welcome`.
///
/// An unknown message type ends the connection, so a new type goes only to a peer that has named its feature. Unknown
/// words are ignored.
package struct Features: OptionSet, Hashable, Sendable {
    /// One bit for each of ``words``.
    package let rawValue: UInt32

    /// The features with these bits.
    package init(rawValue: UInt32) { self.rawValue = rawValue }

    /// Parking a parent while a multicast group delivers.
    package static let hybrid = Features(rawValue: 1 << 0)
    /// Asking who holds a range of packets.
    package static let cache = Features(rawValue: 1 << 1)
    /// Being redirected to another coordinator.
    package static let redirect = Features(rawValue: 1 << 2)
    /// Testing its uplink, with children on trial or with padding.
    package static let trial = Features(rawValue: 1 << 3)

    private static let words = ["hybrid", "cache", "redirect", "trial"]

    init(_ fields: JSONFields) throws(JSONError) {
        let named = try fields.strings("features", countLimit: 32)
        rawValue = Features.words.indices.reduce(0) { named.contains(Features.words[$1]) ? $0 | 1 << $1 : $0 }
    }

    func write(into writer: inout JSONWriter) {
        if isEmpty { return }
        let named = Features.words.indices.filter { rawValue & 1 << $0 != 0 }
        writer.member("features", named.map { Features.words[$0] })
    }
}
