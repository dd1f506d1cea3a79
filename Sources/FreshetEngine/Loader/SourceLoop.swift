internal import FreshetCore
internal import FreshetMedia
internal import FreshetNet

/// A destination of a pipeline that is also its source.
package struct SourceLoop {
    /// The destination.
    package let target: String

    /// True for an `rtp://`, `rist://` or `udp://` destination.
    package var isDatagram: Bool { URLParts.Schemes.datagram.contains(target) }

    /// What is wrong, as a sentence without its end.
    package var description: String { "the destination '\(target)' is its own source" }

    /// All of them in `pipeline`.
    package static func all(in pipeline: Pipeline) -> [SourceLoop] {
        let stages = pipeline.stages.flattened
        let sources = stages[0].sources
        return stages.flatMap { stage in
            (StageOutput(stage)?.targets ?? []).filter { target in
                sources.contains { isLoop(from: $0, stages[0], to: target, stage) }
            }
        }
        .map(SourceLoop.init)
    }

    private static func isLoop(
        from source: String, _ receiver: PlannedStage, to target: String, _ sender: PlannedStage
    ) -> Bool {
        guard URLParts.scheme(of: source) != nil, URLParts.scheme(of: target) != nil else {
            return sender.role == .localOutput && !target.isEmpty
                && RealPath.of(source) == RealPath.of(target)
        }
        guard let from = try? URLParts(source), let to = try? URLParts(target),
            (try? from.port(from: 0)) == (try? to.port(from: 0))
        else { return false }
        let isSameHost =
            PortClaim.numeric(from.host) == PortClaim.numeric(to.host)
            || PortClaim.isAny(from.host) && PortClaim.isLoopback(to.host)
        guard URLParts.Schemes.datagram.contains(source), URLParts.Schemes.datagram.contains(target) else {
            // One SRT server has many streams, which the stream ID tells apart.
            let isSameStream = from.scheme != "srt" || from.query == to.query || URLParts.isListener(source)
            return isSameHost && from.scheme == to.scheme && from.path == to.path && isSameStream
        }
        guard SocketAddress(to.host, port: 0)?.isMulticast == true else {
            return isSameHost && isSameFamily(from, to)
        }
        guard let joined = try? StreamURL(source), let sent = try? StreamURL(target) else { return false }
        return comesBack(sent, by: sender, to: joined, by: receiver)
    }

    /// False if both hosts are numbers of different families: an IPv6 socket receives no IPv4.
    private static func isSameFamily(_ first: URLParts, _ second: URLParts) -> Bool {
        let families = [first, second].compactMap { SocketAddress($0.host, port: 0)?.family }
        return families.count < 2 || families[0] == families[1]
    }

    /// True if what is `sent` to a group arrives at the membership `joined`. A bridge sends it on by another interface.
    private static func comesBack(
        _ sent: StreamURL, by sender: PlannedStage, to joined: StreamURL, by receiver: PlannedStage
    ) -> Bool {
        guard sent.address == joined.address, sent.hasLoopback != false,
            interface(of: sent, sender) == interface(of: joined, receiver)
        else { return false }
        return joined.source.map { (try? Route(to: $0))?.isLocal == true } ?? true
    }

    /// The name of the interface that `stage` uses for the group of `url`, however that is given.
    private static func interface(of url: StreamURL, _ stage: PlannedStage) -> String {
        let text = url.interface ?? stage.text(ifAny: "interface")
        let interface =
            text.isEmpty ? NetworkInterface.routing(to: url.address) : try? NetworkInterface.named(text)
        return interface?.name ?? text
    }
}
