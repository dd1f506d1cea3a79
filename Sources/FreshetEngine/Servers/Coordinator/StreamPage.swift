internal import FreshetCore
internal import FreshetCoordinator
internal import FreshetOverlay
internal import FreshetWire

/// What a coordinator shows of its streams, as JSON: `GET /streams`, `GET /streams/NAME` and the answer to `inspect`.
enum StreamPage {
    static func error(_ message: String) -> [UInt8] {
        var writer = JSONWriter()
        writer.object { $0.member("error", message) }
        return writer.bytes
    }

    static func list(_ streams: [CoordinatedStream], cluster: ClusterState?) -> [UInt8] {
        var writer = JSONWriter()
        writer.object { writer in
            writer.array("streams") { writer in
                for stream in streams { writer.object { head(stream, &$0) } }
            }
            guard let cluster else { return }
            writer.member("coordinator", cluster.own.address)
            writer.member("etcd", cluster.hasEtcd)
            writer.array("coordinators") { writer in
                for coordinator in cluster.directory.coordinators {
                    writer.object { writer in
                        writer.member("address", coordinator.address)
                        writer.member("streams", cluster.directory.streams(of: coordinator.lease))
                    }
                }
            }
        }
        return writer.bytes
    }

    /// The stream called `name` with all its members, and the trees of its scaled renditions in the same form.
    static func stream(_ name: String, among streams: [String: CoordinatedStream], _ now: Instant) -> [UInt8]
    {
        guard let stream = streams[name] else { return error("there is no stream '\(name)' here") }
        let scaled = streams.values.filter { $0.baseName == name && $0 !== stream && !$0.isEmpty }
        var writer = JSONWriter()
        writer.object { writer in
            tree(stream, now, &writer)
            if scaled.isEmpty { return }
            writer.array("renditions") { writer in
                for other in scaled.sorted(by: { $0.rendition > $1.rendition }) {
                    writer.object { tree(other, now, &$0) }
                }
            }
        }
        return writer.bytes
    }

    private static func tree(_ stream: CoordinatedStream, _ now: Instant, _ writer: inout JSONWriter) {
        head(stream, &writer)
        counts(stream, &writer)
        caches(stream, &writer)
        sites(stream, &writer)
        writer.array("failures") { writer in
            for failure in stream.coordinator.failures(at: now) {
                writer.object { writer in
                    writer.member("member", failure.id.number)
                    writer.member("address", failure.address.description)
                    writer.member("seconds", (now - failure.time).count / 1_000_000_000)
                }
            }
        }
        writer.array("tree") { writer in
            for member in stream.coordinator.members {
                guard let record = stream.coordinator.record(of: member) else { continue }
                writer.object { write(record, of: stream, now, &$0) }
            }
        }
    }

    private static func sites(_ stream: CoordinatedStream, _ writer: inout JSONWriter) {
        writer.array("sites") { writer in
            for site in stream.coordinator.sites {
                writer.object { writer in
                    writer.member("name", site.id.description)
                    writer.member("members", site.memberCount)
                    writer.member("copiesPercent", site.copiesPercent)
                    writer.member("congested", site.isCongested)
                }
            }
        }
    }

    /// The members that store, serve or fetch. `member` is 0 for one that is not in the tree.
    private static func caches(_ stream: CoordinatedStream, _ writer: inout JSONWriter) {
        writer.array("caches") { writer in
            for (_, client) in stream.directory.clients.sorted(by: { $0.key < $1.key }) {
                let report = client.report
                writer.object { writer in
                    writer.member("member", report.member.number)
                    writer.member("address", (report.address ?? client.observed).description)
                    writer.member("serves", report.address != nil)
                    writer.member("seconds", report.holdings.reduce(0) { $0 + $1.milliseconds } / 1000)
                    writer.member("served", report.served)
                    writer.member("fetched", report.fetched)
                    writer.member("healed", report.healed)
                }
            }
        }
    }

    private static func head(_ stream: CoordinatedStream, _ writer: inout JSONWriter) {
        writer.member("name", stream.name)
        if let address = stream.coordinatorAddress { writer.member("coordinator", address) }
        writer.member("epoch", stream.coordinator.epoch)
        writer.member("rate", stream.coordinator.streamKilobits)
        writer.member("ended", stream.coordinator.hasEnded)
        writer.member("members", stream.coordinator.memberCount)
        writer.member("viewers", stream.viewerCount)
        if stream.rendition != .source || !stream.coordinator.renditions.isEmpty {
            writer.member("rendition", stream.rendition.description)
            writer.member("switches", stream.switchCount)
        }
        let summary = CoordinatorSummary.Stream(stream)
        writer.member("starvedMembers", summary.starvedCount)
        writer.member("lost", summary.lostCount)
        writer.member("repaired", summary.repairedCount)
        writer.member("stripes", stream.coordinator.configuration.totalStripes)
        writer.member("parity", stream.coordinator.configuration.hasParity)
    }

    private static func counts(_ stream: CoordinatedStream, _ writer: inout JSONWriter) {
        let tally = stream.coordinator.tally
        writer.member("highest", stream.coordinator.highestSequence)
        stream.coordinator.multicast.write(into: &writer)
        writer.member("moved", tally.movedCount)
        writer.member("regrafted", tally.regraftCount)
        writer.member("promoted", tally.promotionCount)
        writer.member("failed", tally.failedCount)
        writer.member("refused", tally.refusedCount)
        writer.member("mirrors", stream.coordinator.configuration.mirrorPorts)
    }

    private static func write(
        _ record: MemberRecord, of stream: CoordinatedStream, _ now: Instant, _ writer: inout JSONWriter
    ) {
        writer.member("member", record.id.number)
        writer.member("role", record.role.rawValue)
        writer.member("address", record.endpoint.address.description)
        if record.role == .source {
            writer.member("otherAddresses", record.endpoint.otherAddresses.map(\.description))
            writer.member("atCoordinator", record.endpoint.isAtCoordinator)
            writer.member("packetBytes", record.reception.packetByteCount)
        }
        if let site = record.site.id { writer.member("site", site.description) }
        writer.member("reach", record.endpoint.reach.rawValue)
        writer.member("connected", record.connection != nil)
        writer.member("seconds", (now - record.joined).count / 1_000_000_000)
        writer.member("rate", record.reception.kilobits)
        let cause = stream.coordinator.starvationCause(of: record.id)
        writer.member("received", cause == nil ? record.reception.inTimePerMille : 0)
        if let cause {
            writer.member("starved", true)
            writer.member("cause", cause.rawValue)
            writer.member("explanation", cause.explanation)
        }
        if stream.coordinator.isCongested(record.id) { writer.member("congested", true) }
        if stream.coordinator.isDamaged(record.id) { writer.member("damaged", true) }
        if stream.coordinator.isFirstDamaged(record.id) { writer.member("firstDamaged", true) }
        writer.member("lost", record.reception.lostCount)
        writer.member("repaired", record.reception.repairedCount)
        writer.member("latency", record.reception.latencyMilliseconds)
        if record.role != .source { record.reception.paths.write(into: &writer) }
        writer.member("echo", record.ping.roundTripMicroseconds)
        writer.member("children", record.slots.childCount)
        writer.member("slots", record.slots.limit)
        writer.member("uplink", record.slots.uplinkKilobits)
        writer.member("measured", record.slots.measuredKilobits)
        writer.array("places") { writer in
            for stripe in 0..<stream.coordinator.configuration.totalStripes {
                guard let parent = stream.coordinator.parent(of: record.id, stripe: stripe) else { continue }
                writer.object { writer in
                    writer.member("stripe", stripe)
                    writer.member("parent", parent.number)
                    if let depth = stream.coordinator.depth(of: record.id, stripe: stripe) {
                        writer.member("depth", depth)
                    }
                }
            }
        }
    }
}
