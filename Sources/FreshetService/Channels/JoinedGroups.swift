import FreshetEngine
import FreshetNet

/// The multicast groups that a channel has really joined. An SDP file, an announcement, a playlist, an RTSP server or a
/// coordinator may name them. They are remembered while the channel is idle or restarts.
struct JoinedGroups {
    /// Those of the channel's own sockets.
    private var own: Set<SocketAddress> = []
    /// Those of FFmpeg's sockets that may be the channel's.
    private var ofFFmpeg: Set<SocketAddress> = []

    var all: [SocketAddress] { Array(own.union(ofFFmpeg)) }

    /// Brings the groups of the closed ones among `channels` up to date. Returns true if any has changed.
    ///
    /// FFmpeg does not tell which input a socket is for. So a group that no channel names counts for each closed channel
    /// that FFmpeg reads.
    static func update(_ channels: [Channel]) -> Bool {
        lazy var unnamed: Set<SocketAddress> = {
            var named = GroupSet()
            named.formUnion(
                channels.filter { $0.definition.origin != .udpxy }.flatMap(\.definition.plan.groups))
            return SocketAddress.groupsOfLibraries.filter { !named.covers($0) }
        }()
        var hasChanged = false
        for channel in channels where channel.definition.access == .token {
            guard let host = channel.activeHost else { continue }
            let former = channel.joinedGroups
            let plan = channel.definition.plan
            channel.joinedGroups.own.formUnion(host.joinedGroups)
            if plan.inputs != nil && !plan.isPublished || plan.has(stage: "failover"), !unnamed.isEmpty {
                channel.joinedGroups.ofFFmpeg = unnamed
            }
            if channel.joinedGroups.own != former.own || channel.joinedGroups.ofFFmpeg != former.ofFFmpeg {
                hasChanged = true
            }
        }
        return hasChanged
    }
}
