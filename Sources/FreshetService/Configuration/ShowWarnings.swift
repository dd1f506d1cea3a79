import FreshetCore
import FreshetEngine
import FreshetGateway
import FreshetNet

/// What lets a service start, and would fail its viewers on the day of a show.
enum ShowWarnings {
    private static let secondsPerDay: Int64 = 86_400
    /// A certificate expires soon in its last two weeks.
    private static let expiryNotice = 14 * secondsPerDay
    /// The stream keys in the manual.
    private static let exampleKeys = ["replace-this-key", "KEY"]

    /// The warnings about the certificate at the Unix second `now`.
    static func ofCertificate(
        of service: ServiceConfiguration, at now: Int64 = WallTime.now.unixSeconds
    ) -> [String] {
        guard let identity = service.http.identity else { return [] }
        func day(_ seconds: Int64) -> Substring {
            WallTime(nanoseconds: min(max(0, seconds), 9_000_000_000) * 1_000_000_000).text.prefix(10)
        }
        let (start, end) = identity.validity
        var problems: [String] = []
        if now >= end {
            problems.append("has expired on \(day(end)); renew it and reload")
        } else if now < start {
            problems.append("is not valid before \(day(start))")
        } else if end - now < expiryNotice {
            problems.append("expires on \(day(end)); renew it and reload")
        }
        // A proxy shows viewers a certificate of its own.
        if service.http.proxies.isEmpty, let host = service.publicURL.flatMap({ try? URLParts($0) })?.host,
            !identity.isFor(host: host)
        {
            problems.append("is not for \(host), the host of public-url, so browsers refuse it")
        }
        return problems.map { "the TLS certificate \(service.http.paths[0]) \($0)" }
    }

    /// The warnings about `channels`, which are those of `service` with the API's changes.
    static func of(_ channels: [ChannelDefinition], in service: ServiceConfiguration) -> [String] {
        lazy var ownPin = readOwnPin()
        let onDemand = channels.filter {
            $0.linger != nil && (!$0.recordedPaths.isEmpty || $0.plan.rewindStage != nil)
        }.map {
            "channel \($0.name): with on-demand, it records only while somebody watches; remove on-demand to record always"
        }
        let ofAccess: [String] = channels.compactMap { channel in
            if exampleKeys.contains(channel.publishKey ?? "") {
                return
                    "channel \(channel.name): its publish-key is that of the example, so anybody can publish; replace it"
            }
            guard channel.access ?? service.access == .token, service.tokenSigner == nil,
                channel.plan.servesHTTP,
                let source = channel.plan.sources.first, let url = try? ControlURL(source),
                url.name == channel.name,
                let pin = url.pin, pin != ownPin
            else { return nil }
            return
                "channel \(channel.name): it cannot verify the links of the service that it takes the stream from; "
                + "as the gateway of a site, it needs token-signer"
        }
        let ofRewind: [String] = channels.compactMap { channel in
            guard let stage = channel.plan.rewindStage, stage.has(.records),
                let keep = stage.arguments.duration("keep"), keep > .zero, keep < channel.plan.rewindWindow
            else { return nil }
            return "channel \(channel.name): keep is shorter than rewind, so viewers cannot go back that far"
        }
        let hasGateway = service.sites.table.sites.contains { $0.gateway != nil }
        let ofGateways = channels.filter {
            hasGateway && $0.rewindStart != nil && $0.access ?? service.access != .token
        }.map {
            "channel \($0.name): it is open, so no token takes its rewind-from to a site's gateway; set that there too"
        }
        let ofCaches = channels.filter { channel in
            (channel.rewindStart != nil || channel.access ?? service.access == .token)
                && channel.plan.allStages.contains { !$0.arguments.texts(declared: .cachePort).isEmpty }
        }.map {
            "channel \($0.name): every member of its tree can fetch all that its cache keeps, whatever rewind-from and "
                + "the token's earliest time say"
        }
        let ofLists = channels.flatMap { channel in
            channel.plan.repeatedNames.map {
                "channel \(channel.name): \($0) takes one value, so only the last counts"
            }
        }
        return onDemand + ofAccess + ofRewind + ofGateways + ofCaches + ofLists
    }

    /// That of this service's key, which an earlier set-up has copied from the first service.
    private static func readOwnPin() -> [UInt8]? {
        let path = ControlCertificate.keptPath(in: ControlCertificate.stateDirectory)
        return (try? ControlCertificate(certificatePath: path, keyPath: path))?.pin
    }
}
