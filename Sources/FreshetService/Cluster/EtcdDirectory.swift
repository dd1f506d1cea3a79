internal import FreshetCore
internal import FreshetNet
internal import FreshetCoordinator

/// The stream directory as keys in etcd, and this coordinator's lease.
///
/// `PREFIX/coordinators/HOST:PORT` holds a coordinator's shared settings, and `PREFIX/streams/NAME` the address of the one
/// in charge. Both are under that coordinator's lease, so they end with it.
final class EtcdDirectory {
    private let etcd: EtcdClient
    private let prefix: String
    private let address: String
    private let settings: String
    private let streamLimit: Int
    /// 0 without one.
    private(set) var lease: Int64 = 0
    /// As last read.
    private(set) var directory = StreamDirectory()
    /// A running coordinator whose settings differ from this one's.
    private(set) var mismatch: (address: String, settings: String)?

    init(_ etcd: EtcdClient, prefix: String, address: String, settings: String, streamLimit: Int) {
        self.etcd = etcd
        self.prefix = prefix
        self.address = address
        self.settings = settings
        self.streamLimit = streamLimit
    }

    /// True when the directory lists this coordinator.
    var isRegistered: Bool { directory.coordinators.contains(.init(address: address, lease: lease)) }

    /// Renews the lease; false when there was one and it has expired.
    func renew() throws(EtcdError) -> Bool {
        if lease == 0 { return true }
        if try etcd.renew(lease) { return true }
        lease = 0
        return false
    }

    /// Reads the directory, and registers this coordinator if its address is free and its settings fit.
    func register() throws(EtcdError) {
        try read()
        guard mismatch == nil, !directory.coordinators.contains(where: { $0.address == address }) else {
            return
        }
        if lease == 0 { lease = try etcd.grant(ClusterState.leaseInterval) }
        try etcd.create(coordinatorKey(address), value: settings, lease: lease)
        try read()
    }

    /// Gives each of `streams` that has no coordinator to the one with the fewest.
    func assign(_ streams: some Sequence<String>) throws(EtcdError) {
        for name in streams where directory.streams[name] == nil {
            guard let chosen = directory.leastLoaded(for: name, limit: streamLimit) else { return }
            try etcd.create(
                streamKey(name), value: chosen.address, lease: chosen.lease,
                witness: coordinatorKey(chosen.address))
            try read()
        }
    }

    /// Deletes this coordinator's assignment of `stream`.
    func release(_ stream: String) throws(EtcdError) { try etcd.delete(streamKey(stream), under: lease) }

    /// Ends the lease, and with it the registration and all assignments.
    func resign() throws(EtcdError) {
        if try renew(), lease != 0 { try etcd.revoke(lease) }
        lease = 0
        try read()
    }

    private func read() throws(EtcdError) {
        var found = StreamDirectory()
        let entries = try etcd.entries(under: prefix)
        mismatch = nil
        for entry in entries where entry.lease != 0 {
            if let name = name(in: entry.key, after: coordinatorKey("")), ControlEndpoint(name) != nil {
                found.coordinators.append(.init(address: name, lease: entry.lease))
                if entry.value != settings, name != address { mismatch = (name, entry.value) }
            } else if let name = name(in: entry.key, after: streamKey("")) {
                found.streams[name] = .init(
                    owner: .init(address: entry.value, lease: entry.lease), revision: entry.revision)
            }
        }
        directory = found
    }

    /// Compared by bytes, since a name may begin with a combining character.
    private func name(in key: String, after start: String) -> String? {
        guard key.utf8.starts(with: start.utf8) else { return nil }
        return String(decoding: key.utf8.dropFirst(start.utf8.count), as: UTF8.self)
    }

    private func coordinatorKey(_ address: String) -> String { "\(prefix)coordinators/\(address)" }

    private func streamKey(_ name: String) -> String { "\(prefix)streams/\(name)" }
}
