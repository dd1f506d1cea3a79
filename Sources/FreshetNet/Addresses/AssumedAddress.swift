/// Stands in for every host name while parameters are checked, so that a check never waits for a name server.
package final class AssumedAddress {
    static let current = ThreadLocal<AssumedAddress>()
    /// A host and a group of each family, from the ranges for documentation (RFC 5737, 5771, 3849, 6676).
    private static let candidates = ["192.0.2.1", "233.252.0.1", "2001:db8::1", "ff0e::db8:0:1"]

    private let host: String
    private var isUsed = false

    private init(_ host: String) { self.host = host }

    /// Runs `body` without name lookups. It throws only if it does so whatever kind of address the names have.
    package static func check<Made, Failure>(_ body: () throws(Failure) -> Made) throws(Failure) -> Made {
        let first = AssumedAddress(candidates[0])
        do { return try current.with(first, body) } catch {
            for host in candidates.dropFirst() where first.isUsed {
                if let made = try? current.with(AssumedAddress(host), body) { return made }
            }
            throw error
        }
    }

    /// The address of a name.
    func address(port: UInt16) -> SocketAddress? {
        isUsed = true
        return SocketAddress(host, port: port)
    }
}
