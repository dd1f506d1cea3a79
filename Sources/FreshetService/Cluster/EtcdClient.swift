internal import FreshetCore
internal import FreshetNet
internal import FreshetWire

/// Leases, reads and transactions by etcd's v3 JSON gateway.
///
/// The gateway writes keys and values in base64 and 64-bit numbers as strings, and leaves out what is zero or false.
final class EtcdClient {
    /// A key with its value.
    struct Entry {
        let key: String
        let value: String
        let lease: Int64
        /// The revision at which it was last written.
        let revision: Int64
    }

    private let gateway: EtcdGateway

    init(_ gateway: EtcdGateway) { self.gateway = gateway }

    /// A new lease.
    func grant(_ interval: Nanoseconds) throws(EtcdError) -> Int64 {
        let reply = try gateway.post("lease/grant") { $0.member("TTL", interval.count / 1_000_000_000) }
        return EtcdClient.number(reply["ID"])
    }

    /// Renews `lease`; false when it has expired.
    func renew(_ lease: Int64) throws(EtcdError) -> Bool {
        let reply = try gateway.post("lease/keepalive") { $0.member("ID", "\(lease)") }
        return EtcdClient.number(reply["result"]?["TTL"]) > 0
    }

    /// Ends `lease`, and deletes its keys.
    func revoke(_ lease: Int64) throws(EtcdError) {
        _ = try gateway.post("lease/revoke") { $0.member("ID", "\(lease)") }
    }

    /// All keys that begin with `prefix`, which ends in a slash. The read is linearizable.
    func entries(under prefix: String) throws(EtcdError) -> [Entry] {
        let reply = try gateway.post("kv/range") { writer in
            writer.member("key", EtcdClient.encode(prefix))
            writer.member("range_end", EtcdClient.encode(prefix.dropLast() + "0"))
        }
        guard case .array(let list)? = reply["kvs"] else { return [] }
        return list.map { entry in
            Entry(
                key: EtcdClient.text(entry["key"]), value: EtcdClient.text(entry["value"]),
                lease: EtcdClient.number(entry["lease"]), revision: EtcdClient.number(entry["mod_revision"]))
        }
    }

    /// Writes `key` under `lease` unless the key exists. With a `witness`, that key must still be under the same lease.
    func create(_ key: String, value: String, lease: Int64, witness: String? = nil) throws(EtcdError) {
        _ = try gateway.post("kv/txn") { writer in
            writer.array("compare") { writer in
                EtcdClient.compare(key, "CREATE", "create_revision", 0, &writer)
                if let witness { EtcdClient.compare(witness, "LEASE", "lease", lease, &writer) }
            }
            writer.array("success") { writer in
                writer.object { writer in
                    writer.object("request_put") { writer in
                        writer.member("key", EtcdClient.encode(key))
                        writer.member("value", EtcdClient.encode(value))
                        writer.member("lease", "\(lease)")
                    }
                }
            }
        }
    }

    /// Deletes `key` if it is under `lease`.
    func delete(_ key: String, under lease: Int64) throws(EtcdError) {
        _ = try gateway.post("kv/txn") { writer in
            writer.array("compare") { EtcdClient.compare(key, "LEASE", "lease", lease, &$0) }
            writer.array("success") { writer in
                writer.object { writer in
                    writer.object("request_delete_range") { $0.member("key", EtcdClient.encode(key)) }
                }
            }
        }
    }

    private static func compare(
        _ key: String, _ target: String, _ field: StaticString, _ value: Int64, _ writer: inout JSONWriter
    ) {
        writer.object { writer in
            writer.member("key", encode(key))
            writer.member("target", target)
            writer.member(field, "\(value)")
        }
    }

    private static func encode(_ text: some StringProtocol) -> String { Base64.encode(Array(text.utf8)) }

    private static func text(_ value: JSONValue?) -> String {
        guard case .string(let encoded)? = value else { return "" }
        return String(decoding: Base64.decode(encoded) ?? [], as: UTF8.self)
    }

    private static func number(_ value: JSONValue?) -> Int64 {
        guard case .string(let digits)? = value else { return 0 }
        return Int64(digits) ?? 0
    }
}
