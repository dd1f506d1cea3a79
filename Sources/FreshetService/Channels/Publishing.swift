import FreshetCore
import FreshetEngine
import FreshetMedia
import FreshetNet

/// The channels that encoders may publish to, and the log of their publishers.
final class Publishing {
    /// What the servers ask, and where a channel's run finds its point.
    let directory: PublishDirectory
    private let log: ServiceLog

    /// `wakeup` is signalled when ``writeLog()`` has something to write.
    init(log: ServiceLog, wakeup: Wakeup) {
        self.log = log
        directory = PublishDirectory(log: PublishLog { wakeup.signal() })
    }

    /// Lets encoders publish to those of `channels` that have a key, and to no others.
    func setChannels(_ channels: [ChannelDefinition]) {
        let keys = channels.compactMap { channel in channel.publishKey.map { (channel.name, $0) } }
        directory.setStreams(Dictionary(uniqueKeysWithValues: keys))
    }

    /// Logs what has happened to publishers.
    func writeLog() {
        for line in directory.log.take() {
            log.write(line.level == .info ? .info : .warning, line.text, channel: line.channel)
        }
    }
}
