internal import FreshetCore
internal import FreshetMedia

/// What a service gives a stage beside its parameters.
private struct StageEnvironment {
    let host: RunHost
    let health: StageHealth?
}

extension StageArguments {
    /// These arguments for a stage of a channel on `host`. A supervised stage has a `health`.
    func hosted(by host: RunHost?, health: StageHealth? = nil) -> StageArguments {
        var arguments = self
        arguments.environment = host.map { StageEnvironment(host: $0, health: health) }
        return arguments
    }

    /// `nil` outside a service.
    var host: RunHost? { (environment as? StageEnvironment)?.host }

    /// Where a supervised stage reports its state.
    var health: StageHealth? { (environment as? StageEnvironment)?.health }

    /// Which files the stage may use.
    var fileRule: FileRule { host?.fileRule ?? .unrestricted }
}
