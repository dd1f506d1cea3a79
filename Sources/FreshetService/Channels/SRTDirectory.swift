import FreshetEngine
import FreshetGateway
import Synchronization

/// The service's channels, for its SRT port.
struct SRTDirectory: SRTChannels {
    let channels: ChannelDirectory

    var isStopping: Bool { channels.contents.withLock { $0.lastTurn == nil } }

    var srtOptions: SRTOptions { channels.contents.withLock { $0.configuration.publish.srtOptions } }

    func srtChannel(_ name: String) -> SRTChannel? {
        guard let status = channels[name]?.status else { return nil }
        return SRTChannel(
            passphrase: status.definition.srtPassphrase, routes: status.routes,
            servesReaders: status.definition.plan.servesHTTP,
            isConfidential: status.definition.plan.isConfidential, streamProblem: status.streamProblem)
    }

    func permit(forReaderOf channel: String, tokens: [String]) -> SRTPermit {
        let permit = AccessPermit(tokens, to: .outputs(channel), in: channels)
        return { permit.check()?.logText }
    }

    func limit(forReaderOf channel: String, tokens: [String]) -> LiveLimit {
        channels[channel].map { RewindPermit(tokens, to: $0.status, in: channels).liveLimit } ?? .unlimited
    }

    func demand(channel: String) {
        if let handle = channels[channel] { channels.demand(handle) }
    }
}
