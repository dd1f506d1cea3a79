import FreshetEngine
import FreshetNet

/// The multicast groups that closed channels have really joined. An SDP file, a playlist, an RTSP server or a coordinator
/// may name them. They are remembered while a channel is idle or restarts.
struct JoinedGroups {
    private struct Joined: Equatable {
        let sources: [String]
        var groups: Set<SocketAddress> = []
    }

    /// Those of each channel's own sockets.
    private var byChannel: [String: Joined] = [:]
    /// FFmpeg does not tell which input a socket is for. So while it reads a closed channel, this has all its groups that
    /// no channel names.
    private var ofFFmpeg: Set<SocketAddress> = []

    var all: [SocketAddress] { byChannel.values.flatMap(\.groups) + ofFFmpeg }

    /// Follows the present `channels`. Returns true if that changes anything.
    mutating func update(_ channels: [Channel]) -> Bool {
        let former = self
        let closed = channels.filter { $0.definition.access == .token }
        byChannel = [:]
        for channel in closed {
            var joined = Joined(sources: channel.definition.plan.sources)
            if let known = former.byChannel[channel.definition.name], known.sources == joined.sources {
                joined = known
            }
            joined.groups.formUnion(channel.activeHost?.joinedGroups ?? [])
            if !joined.groups.isEmpty { byChannel[channel.definition.name] = joined }
        }
        let readers = closed.filter(\.definition.plan.opensLocations)
        if readers.isEmpty { ofFFmpeg = [] }
        if readers.contains(where: { $0.activeHost != nil }) {
            var named = GroupSet()
            named.formUnion(
                channels.filter { $0.definition.origin != .udpxy }.flatMap(\.definition.plan.groups))
            let unnamed = SocketAddress.groupsOfLibraries.filter { !named.covers($0) }
            ofFFmpeg =
                readers.allSatisfy { $0.activeHost != nil } && !unnamed.isEmpty
                ? unnamed : ofFFmpeg.union(unnamed)
        }
        return byChannel != former.byChannel || ofFFmpeg != former.ofFFmpeg
    }
}
