import FreshetCoordinator
import FreshetGateway

/// The metrics of the pages in each site.
enum SiteMetrics {
    /// Writes those of `channels`.
    static func write(_ channels: [ChannelStatus], into writer: inout PrometheusWriter) {
        let names = ["channel", "site"]
        let sites = channels.flatMap { channel in
            channel.routes.audience.report.sites.map {
                (site: $0, labels: [channel.definition.name, $0.name])
            }
        }
        writer.begin(
            "freshet_site_viewers", .gauge, labels: names + ["state"],
            help: "Browsers, by where they get the stream and why.")
        for (site, labels) in sites {
            for state in PageState.allCases {
                writer.add(site.counts[state] ?? 0, labels + [state.rawValue])
            }
        }
        writer.begin(
            "freshet_site_bytes_total", .counter, labels: names + ["source"],
            help: "Bytes that browsers received. The source is gateway, peer or local (the site's "
                + "own gateway).")
        for (site, labels) in sites {
            writer.add(site.totals.gatewayBytes, labels + ["gateway"])
            writer.add(site.totals.peerBytes, labels + ["peer"])
            writer.add(site.totals.localBytes, labels + ["local"])
        }
        writer.begin(
            "freshet_site_delay_seconds", .gauge, labels: names,
            help: "Mean delay from the gateway to the screens.")
        for (site, labels) in sites {
            if let delay = site.delayMilliseconds { writer.add(Double(delay) / 1000, labels) }
        }
        writer.begin(
            "freshet_site_fallbacks", .gauge, labels: names,
            help: "Browsers that do not use their site's own gateway.")
        for (site, labels) in sites { writer.add(site.fallbackCount, labels) }
        writer.begin("freshet_site_stalls_total", .counter, labels: names, help: "Stalls of playback.")
        for (site, labels) in sites { writer.add(site.totals.stalls, labels) }
        writer.begin(
            "freshet_site_stalled_seconds_total", .counter, labels: names,
            help: "Time that playback has stalled while the stream ran.")
        for (site, labels) in sites { writer.add(Double(site.totals.stalledMilliseconds) / 1000, labels) }
        writer.begin(
            "freshet_site_uplink_full", .gauge, labels: names,
            help: "1 while the site's uplink does not carry what its browsers need.")
        for (site, labels) in sites { writer.add(site.isUplinkFull ? 1 : 0, labels) }
        writer.begin(
            "freshet_site_forgeries_total", .counter, labels: names,
            help: "Reports of an altered or replayed chunk.")
        for (site, labels) in sites { writer.add(site.totals.forgeries, labels) }
    }
}
