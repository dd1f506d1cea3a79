import FreshetCore
import FreshetEngine
import FreshetGateway
import FreshetMedia
import FreshetNet

/// The service's servers for publishers, and the channels that they may publish to.
final class Publishing {
    /// What the servers ask, and where a channel's run finds its point.
    let directory: PublishDirectory
    private let log: ServiceLog
    /// Each stops when it is released.
    private var servers: [AnyObject] = []

    /// No servers yet. `wakeup` is signalled when ``writeLog()`` has something to write.
    init(log: ServiceLog, wakeup: Wakeup) {
        self.log = log
        directory = PublishDirectory(log: PublishLog { wakeup.signal() })
    }

    /// Opens the ports of `settings`. SRT also has readers of the `channels`, which `gateway` wakes.
    func start(
        _ settings: PublishSettings, channels: ChannelDirectory, gateway: ServerHandle
    ) throws(PipelineError) {
        do throws(StageError) {
            if let address = settings.rtmp {
                servers.append(try RTMPServer(at: address, directory: directory))
                log.write(.info, "accepting RTMP publishers at \(address)")
            }
            if let address = settings.srt {
                servers.append(
                    try SRTServer(
                        at: address, channels: SRTDirectory(channels: channels), points: directory,
                        gateway: gateway))
                log.write(.info, "accepting SRT publishers and readers at \(address)")
            }
        } catch { throw PipelineError(error, at: nil) }
    }

    /// Closes the ports and their connections.
    func stop() {
        servers = []
        writeLog()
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
