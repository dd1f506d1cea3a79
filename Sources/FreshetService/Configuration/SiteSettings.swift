import FreshetCore
import FreshetEngine
import FreshetGateway
import FreshetNet

/// The service file's `sites` and `stun`.
struct SiteSettings: Sendable {
    /// The most named sites, and the most subnets of all together.
    private static let (siteLimit, subnetLimit) = (1000, 10_000)

    let table: SiteTable
    /// The URL of the STUN server that pages ask in place of this service.
    let stun: String?

    /// Takes its members from the `service` file, whose pages are loaded by HTTPS if it `isSecure`.
    init(_ service: inout Settings, isSecure: Bool) throws(PipelineError) {
        stun = try service.value("stun", SiteSettings.stunURL)
        guard let value = service.take("sites") else {
            table = .empty
            return
        }
        let members = try Settings(value, of: "sites").members
        let subnetCount = members.reduce(0) { $0 + ($1.value["subnets"]?.items.count ?? 0) }
        guard members.count <= SiteSettings.siteLimit, subnetCount <= SiteSettings.subnetLimit else {
            throw .usage(
                "a service has at most \(SiteSettings.siteLimit) sites, with \(SiteSettings.subnetLimit) subnets in all",
                at: value.location)
        }
        var owners: [Subnet: String] = [:]
        var sites: [SiteTable.Site] = []
        for member in members { sites.append(try SiteSettings.site(member, isSecure: isSecure, &owners)) }
        table = SiteTable(sites)
    }

    private static func site(_ member: JSON5Member, isSecure: Bool, _ owners: inout [Subnet: String])
        throws(PipelineError) -> SiteTable.Site
    {
        let name = member.name
        guard SiteTable.isName(name) else { throw .usage(SiteTable.nameRule, at: member.location) }
        var settings = try Settings(member.value, of: "site \(name)", declared: .site)
        var site = SiteTable.Site(name: name)
        for setting in try settings.texts("subnets") {
            guard let subnet = Subnet(setting.text) else {
                throw .usage(
                    "subnets has addresses or subnets such as 10.1.0.0/16, not '\(setting.text)'",
                    at: setting.location)
            }
            if let other = owners.updateValue(name, forKey: subnet), other != name {
                throw .usage("sites \(other) and \(name) both have \(setting.text)", at: setting.location)
            }
            site.subnets.append(subnet)
        }
        site.allowsPeers = try settings.value("peers", as: .flag) != .flag(false)
        site.uplink = try settings.value("uplink") { text throws(StageError) in try uplink(text, of: name) }
        site.gateway = try settings.value("gateway") { text throws(StageError) in
            try gatewayURL(text, isSecure: isSecure)
        }
        try settings.finish()
        if site.subnets.isEmpty {
            throw .usage("site \(name) needs subnets, such as [\"10.1.0.0/16\"]", at: member.location)
        }
        return site
    }

    /// A small number is a forgotten unit, or a zero that is meant as no limit.
    private static func uplink(_ text: String, of site: String) throws(StageError) -> Int {
        let parameter = StageParameter("uplink", .bitRate, default: "", "")
        guard case .bitRate(let rate) = try ParameterReader.read(text, as: parameter, of: "site \(site)"),
            rate >= 100_000
        else {
            throw .usage("uplink must be 100k or more, such as 20M, not '\(text)'; leave it out for no limit")
        }
        return rate
    }

    private static func gatewayURL(_ text: String, isSecure: Bool) throws(StageError) -> String {
        let scheme = URLParts.scheme(of: text)
        guard scheme == "https" || scheme == "http", let parts = try? URLParts(text), isHost(parts.host),
            parts.user == nil, text.utf8.allSatisfy({ $0 > 0x20 && !"?#".utf8.contains($0) })
        else {
            throw .usage(
                "gateway must be the URL of a service, such as https://berlin.example.com/, not '\(text)'")
        }
        _ = try parts.port(from: 1)
        if isSecure, scheme == "http" {
            throw .usage("gateway must be an https:// URL, since browsers let a secure page use no other")
        }
        return URLParts.lowercasingScheme(text) + (text.hasSuffix("/") ? "" : "/")
    }

    /// `HOST[:PORT]`, with or without `stun:` (RFC 7064).
    private static func stunURL(_ text: String) throws(StageError) -> String {
        var authority = Substring(URLParts.lowercasingScheme(text))
        authority.trimPrefix("stun:")
        authority.trimPrefix("//")
        guard let parts = try? URLParts("stun://" + authority), isHost(parts.host), parts.user == nil,
            !authority.contains(where: "/?#".contains)
        else { throw .usage("stun must be a server such as stun:stun.example.com:3478, not '\(text)'") }
        _ = try parts.port(from: 1)
        return "stun:" + authority
    }

    private static func isHost(_ text: String) -> Bool {
        !text.isEmpty && text.allSatisfy { $0.isASCII && ($0.isLetter || $0.isNumber || "._-:".contains($0)) }
    }
}
