import FreshetNet

/// Shows `freshet check` which settings a running service has, of those that a reload cannot change.
enum RunningService {
    private static let digestLength = 8

    /// A name with the digests of those settings of `configuration`, which the service holds while it runs.
    static func announce(_ configuration: ServiceConfiguration) -> AbstractName? {
        let digests = configuration.fixedSettings.map { digest(of: $0.text) }
        return AbstractName(prefix(of: configuration) + digests.joined(separator: "."))
    }

    /// A sentence for each setting of `configuration` that the service of that file cannot take in a reload.
    static func warnings(about configuration: ServiceConfiguration) -> [String] {
        let digests = AbstractName.find(after: prefix(of: configuration))?.split(separator: ".") ?? []
        let changed = zip(configuration.fixedSettings, digests).filter { digest(of: $0.text) != $1 }
        return changed.map { setting, _ in
            "\(setting.name) differs from the running service, which would refuse a reload; restart the service"
        }
    }

    /// The name of the default state file depends on the service file, and its folder on the user.
    private static func prefix(of configuration: ServiceConfiguration) -> String {
        let name = configuration.defaultStatePath.split(separator: "/").last ?? ""
        return "freshet-serve.\(StateFile.digest(of: String(name)))."
    }

    private static func digest(of text: String) -> Substring {
        StateFile.digest(of: text).suffix(digestLength)
    }
}
