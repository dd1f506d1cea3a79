import FreshetCore
import FreshetGateway
import FreshetMedia
import FreshetNet
import Synchronization

/// What the HTTP server's thread sees of the service, and how it asks for changes.
final class ChannelDirectory: Sendable {
    /// A change that only the service's thread can make.
    final class Request: Sendable {
        enum Change: Sendable {
            /// Change the channel with this name.
            case edit(String, ChannelEditor.Edit)
            case restart(String)
            /// Disconnect the viewer of a channel that has this number.
            case disconnect(String, viewer: Int)
            /// Add the channel of a multicast group, unless it is there.
            case join(GroupProxy.Group)
            /// Add an imported channel, unless it is there.
            case open(String)
        }

        /// How it went: an HTTP status, and for an error its sentence.
        struct Outcome: Error {
            var status: Int
            var message = ""

            static func missing(_ name: String) -> Outcome {
                Outcome(status: 404, message: "there is no channel '\(name)'")
            }
        }

        let change: Change
        let outcome = Mutex<Outcome?>(nil)

        init(_ change: Change) { self.change = change }
    }

    /// What the service has published.
    struct Contents: Sendable {
        var configuration: ServiceConfiguration
        /// Who may have what of the channels.
        var access: AccessRules
        /// The channels in their order, and by name.
        var channels: [ChannelHandle] = []
        var byName: [String: ChannelHandle] = [:]
        /// When the service's thread last ran; `nil` once it is stopping.
        var lastTurn: Instant? = MonotonicClock.now
    }

    /// Wakes the service's thread.
    let wakeup: Wakeup
    let contents: Mutex<Contents>
    let refusals = RefusalCounts()
    /// The service file on the disk is not in force.
    let isReloadRefused = Atomic(false)
    /// The state file lacks changes of the API, because its disk is full.
    let hasUnsavedChanges = Atomic(false)
    let siteRegistry = SiteRegistry()
    let rewindWorkers = RewindWorkers()
    /// What the channels' file rules share.
    let files: FileRule.Shared
    private let publicationCount = Atomic(0)
    private let requests = Mutex<[Request]>([])

    init(_ configuration: ServiceConfiguration, wakeup: Wakeup, files: FileRule.Shared = .init()) {
        self.files = files
        let access = AccessRules(configuration, channels: configuration.channels, key: nil)
        contents = Mutex(Contents(configuration: configuration, access: access))
        self.wakeup = wakeup
    }

    /// The service file in force.
    var configuration: ServiceConfiguration { contents.withLock { $0.configuration } }

    /// The sites in force.
    var sites: SiteSettings { contents.withLock { $0.configuration.sites } }

    /// The access rules in force.
    var access: AccessRules { contents.withLock { $0.access } }

    /// A number that changes when the access rules may have changed.
    var accessVersion: Int { publicationCount.load(ordering: .acquiring) }

    /// Replaces the service file, the channels and their access rules at once.
    func publish(
        _ configuration: ServiceConfiguration, channels: [ChannelHandle], named: [String: ChannelHandle],
        access: AccessRules
    ) {
        contents.withLock { contents in
            (contents.configuration, contents.access) = (configuration, access)
            (contents.channels, contents.byName) = (channels, named)
        }
        publicationCount.add(1, ordering: .releasing)
    }

    /// The status of every channel that the holder of `tokens` may see in a list. Closed ones need the API's token.
    func statuses(for tokens: [String]) -> [ChannelStatus] {
        let (channels, access) = contents.withLock { ($0.channels, $0.access) }
        let statuses = channels.map(\.status)
        return access.hasAPIToken(tokens)
            ? statuses : statuses.filter { !access.isClosed(channel: $0.definition.name) }
    }

    /// The channel called `name`.
    subscript(name: String) -> ChannelHandle? { contents.withLock { $0.byName[name] } }

    /// A client wants `channel`. If that runs on demand, it does so for its linger time, and for `minimum` at least.
    func demand(_ channel: ChannelHandle, atLeast minimum: Nanoseconds = .zero) {
        guard let linger = channel.status.definition.linger else { return }
        let now = MonotonicClock.now
        let wasDemanded = channel.isDemanded(at: now)
        channel.demand(until: now + max(linger + .seconds(1), minimum))
        if !wasDemanded { wakeup.signal() }
    }

    /// Asks for `change`, and answers by `respond` when it has been made or refused.
    func request(_ change: Request.Change, respond: @escaping (Request.Outcome) -> HTTPAnswer) -> HTTPAnswer {
        let request = Request(change)
        requests.withLock { $0.append(request) }
        wakeup.signal()
        return .later { request.outcome.withLock { $0 }.map(respond) }
    }

    /// The requests since the last call, in order.
    func takeRequests() -> [Request] {
        requests.withLock { requests in
            defer { requests = [] }
            return requests
        }
    }
}
