import CFFmpeg
package import FreshetCore
import FreshetWire
import Glibc

/// Makes one sequence of frames of a primary source and a backup, as a ``FailoverRule`` decides.
///
/// The frames leave in real time. Their timestamps go on across each change, by the time that has passed.
package final class FailoverSwitch {
    /// What has passed of a stream before it gets a switch.
    package struct Past {
        fileprivate var format: MediaFormat?

        /// Nothing has passed.
        package init() {}

        /// `packet` passes.
        package mutating func note(_ packet: borrowing Packet) {
            if packet.unsafeAttachment == nil {
                format = nil
            } else if let next = MediaFormat.attached(to: packet) {
                format = next
            }
        }
    }

    private let descriptor: Int32
    private let ffmpeg: FFmpeg
    private var rule: FailoverRule
    private var packer: FramePacker
    private var primary = TimedFrames()
    private var primaryDelivery = Delivery.stored
    /// Demuxes a primary that comes as a transport stream.
    private var demuxer: (worker: RemuxWorker, frames: FrameQueue)?
    /// A transport stream that cannot be demuxed counts as away, and is dropped until then.
    private var demuxerRetry = Instant.zero
    private var demuxerFailure: String?
    private let primaryQueue = FrameQueue(capacity: 64)
    private var backup = TimedFrames()
    private var backupTracks = BackupTracks()
    /// The tracks of the primary when it was last on air.
    private var programme: MediaFormat?
    private var feed: FrameFeed?
    /// Since when the backup plays.
    private var backupStart: Instant?
    /// No frame of the present feed has passed.
    private var isBackupNew = true
    /// Events that are ready, in order.
    private var ready: [FrameEvent] = []
    /// Microseconds that are added to the active source's times, and the time at which it took over.
    private var offset: Int64 = 0
    private var begin = Int64.min
    /// Where the frames given so far end; and the last one's time, and when it was given.
    private var end = Int64.min
    private var last: (time: Int64, instant: Instant)?

    /// A switch that waits for `timeout` from `now`, and from each frame of the primary. It signals the event descriptor
    /// `wakeup` when there is something to give.
    package init(timeout: Nanoseconds, after past: Past, wakeup: Int32, now: Instant) throws(StageError) {
        ffmpeg = try FFmpeg.load()
        rule = FailoverRule(timeout: timeout, active: past.format == nil ? nil : .primary, now: now)
        packer = FramePacker(ffmpeg)
        if let format = past.format { primaryQueue.append(.format(format)) }
        descriptor = fcntl(wakeup, F_DUPFD_CLOEXEC, 0)
        guard descriptor >= 0 else {
            throw .failure("cannot make an event descriptor: \(FileBytes.errorText())")
        }
    }

    deinit {
        endDemuxer()
        closeFeed()
        close(descriptor)
    }

    /// True while the backup plays, or is to take over.
    package func needsBackup(at now: Instant) -> Bool { rule.needsBackup(at: now) }

    /// Changes how long the primary may be silent.
    package func setTimeout(_ timeout: Nanoseconds) { rule.timeout = timeout }

    /// A part of a frame of the primary has arrived at `time`.
    package func notePacket(at time: Instant) { rule.notePacket(at: time) }

    /// Why the open backup cannot be played.
    package var backupProblem: String? { feed?.problem }

    /// True while a frame of the primary waits for its time.
    package var holdsFrame: Bool { primary.deadline != nil }

    /// A feed for the backup's frames, in place of any before.
    package func makeFeed() -> FrameFeed {
        closeFeed()
        let made = FrameFeed(wakeup: descriptor)
        feed = made
        return made
    }

    /// Takes no more frames of the backup.
    package func closeFeed() {
        feed.take()?.queue.close()
        backup = TimedFrames()
        isBackupNew = true
    }

    /// When ``give(into:context:)`` is to be called if nothing comes.
    package func deadline(at now: Instant) -> Instant? {
        earliest(
            earliest(primary.deadline, backup.deadline), needsBackup(at: now) ? nil : rule.primaryDeadline)
    }

    /// Takes packets of the primary as far as there is space: frames, or a transport stream.
    package func take(_ batch: inout PacketBatch, context: inout StageContext) {
        while !primaryQueue.isFull, var packet = batch.popFirst() {
            primaryDelivery = packet.info.flags.delivery
            if let event = FrameEvent.take(from: &packet, ffmpeg) {
                primaryQueue.append(event)
            } else if context.now >= demuxerRetry, !demux(&packet, context: &context) {
                return batch.prepend(packet)
            }
        }
    }

    /// Puts the frames that are due into `batch`, as far as there is space; true when there may be more.
    package func give(into batch: inout PacketBatch, context: inout StageContext) -> Bool {
        let given = batch.count
        defer { Delivery.realTime.mark(batch, from: given) }
        // At a stop, nothing that was received waits for its time.
        let delivery = context.isStopping && primaryDelivery.isFromNetwork ? .realTime : primaryDelivery
        while FramePacker.canPut(into: batch, context: context) {
            if !ready.isEmpty {
                packer.put(ready.removeFirst(), into: &batch, context: &context)
            } else if let event = primary.next(by: delivery, now: context.now, read: readPrimary) {
                take(event, of: .primary, context: &context)
            } else if let feed,
                let event = backup.next(
                    by: feed.delivery, now: context.now, read: { feed.queue.next(waits: false) })
            {
                take(event, of: .backup, context: &context)
            } else {
                return false
            }
        }
        return true
    }

    /// The primary has ended; true when all of it has been given. Else call again.
    package func finish(into batch: inout PacketBatch, context: inout StageContext) -> Bool {
        closeFeed()
        if let start = backupStart.take() {
            context.gaps?.report(.outage, before: .distantFuture, length: context.now - start)
        }
        // A probe that is cut short would give a format without video, which ends the viewers of the next run.
        if context.isRestarting, primary.format == nil { return true }
        let isDemuxed = (try? demuxer?.worker.finish(waiting: 0)) ?? true
        if context.isStopping, !primaryDelivery.isFromNetwork { return true }
        return !give(into: &batch, context: &context) && isDemuxed && !holdsFrame
    }

    private func readPrimary() -> FrameEvent? {
        primaryQueue.next(waits: false) ?? demuxer?.frames.next(waits: false)
    }

    /// False when the demuxer has no space for all of `packet`.
    private func demux(_ packet: inout Packet, context: inout StageContext) -> Bool {
        if demuxerFailure == nil, FailoverSwitch.hasMedia(packet.bytes) { rule.notePacket(at: context.now) }
        do throws(StageError) { return try startedDemuxer().write(&packet, waiting: 0) } catch {
            if error.message != demuxerFailure {
                context.report(.notice("cannot play the source: \(error.message)"))
            }
            (demuxerFailure, demuxerRetry) = (error.message, context.now + .seconds(1))
            endDemuxer()
            return true
        }
    }

    /// False for tables and padding, which a multiplexer goes on sending when its input has failed.
    private static func hasMedia(_ bytes: RawSpan) -> Bool {
        for offset in stride(from: 0, to: bytes.byteCount, by: TSPacket.byteCount) {
            guard let packet = TSPacket(parsing: bytes, at: offset) else { continue }
            if (0x20..<TSPacket.nullPID).contains(packet.pid), packet.flags.contains(.hasPayload),
                !packet.flags.contains(.startsUnit)
            {
                return true
            }
        }
        return false
    }

    private func endDemuxer() {
        guard let (worker, frames) = demuxer.take() else { return }
        frames.close()
        worker.end()
    }

    private func startedDemuxer() throws(StageError) -> RemuxWorker {
        if let demuxer { return demuxer.worker }
        let frames = FrameQueue(capacity: 64, wakeup: descriptor)
        let worker = try RemuxWorker(
            ffmpeg, name: "the source", isTransportStream: true, streams: "", writer: QueueWriter(frames),
            pipeByteCount: 256 << 10, interleaves: false)
        demuxer = (worker, frames)
        return worker
    }

    private func take(_ event: TimedFrames.Event, of side: FailoverRule.Side, context: inout StageContext) {
        switch event {
        case .notice(let text): context.report(.notice(text))
        case .format:
            if side == rule.active, side == .primary || !isBackupNew { appendFormat(of: side, at: end) }
        case .frame(let frame):
            let before = rule.active
            guard rule.take(side, isStart: frame.isStart, now: context.now) else { return }
            if side != before || side == .backup && isBackupNew {
                guard frame.isStart || before == nil else { return }
                change(to: side, from: before, at: frame, context: &context)
            }
            let time = frame.time + offset
            guard time >= begin, let format = side == .primary ? primary.format : backup.format else {
                return
            }
            let (packet, base) = (frame.sample.packet, format.tracks[frame.sample.track].timeBase)
            ffmpeg.move(packet, in: base, by: offset, .microseconds)
            if format.tracks[frame.sample.track].isPlayed {
                let stop = ffmpeg.calls.av_rescale_q(packet.pointee.pts, base, .microseconds) + frame.duration
                end = max(end, min(stop, time + MonotonicTimeline.jumpLimit))
                last = (time, context.now)
            }
            if side == .backup {
                guard let number = backupTracks.numbers[frame.sample.track] else { return }
                if format.tracks[frame.sample.track].movesClock {
                    ready += backupTracks.silence(upTo: time).map(FrameEvent.frame)
                }
                frame.sample.track = number
            }
            ready.append(.frame(frame.sample))
        }
    }

    private func change(
        to side: FailoverRule.Side, from before: FailoverRule.Side?, at frame: TimedFrames.Frame,
        context: inout StageContext
    ) {
        if let last {
            begin = max(end, last.time + (context.now - last.instant).count / 1000)
            offset = begin - frame.time
        }
        if side == .backup {
            backupTracks = BackupTracks()
            isBackupNew = false
        }
        appendFormat(of: side, at: frame.time + offset)
        context.shared.isOnBackup = side == .backup
        context.counters[.onBackup] = side == .backup ? 1 : 0
        if side == before { return }
        // The backup is not what a recording is of.
        let absence = exchange(&backupStart, with: side == .backup ? context.now : nil).map {
            context.now - $0
        }
        if side == .backup || absence != nil {
            context.gaps?.report(.outage, before: .zero, length: absence ?? .zero)
        }
        if side == .backup {
            context.counters.add(.failovers)
            context.report(.notice("the source is away; the backup plays"))
            if zip(backup.format?.tracks ?? [], backupTracks.numbers).contains(where: {
                $0.movesClock && $1 == nil
            }) {
                context.report(.notice("the tracks of the backup that the source lacks are left out"))
            }
        } else if before != nil {
            context.report(.notice("the source is there; it replaces the backup"))
        }
    }

    private func appendFormat(of side: FailoverRule.Side, at start: Int64) {
        guard var format = side == .primary ? primary.format : backup.format else { return }
        if side == .primary {
            programme = format
        } else {
            format = backupTracks.begin(format, programme: programme)
        }
        var medium = format.medium
        if start != .min { medium.startMicroseconds = start }
        medium.isStored = false
        ready.append(.format(MediaFormat(format.entries, medium)))
    }
}
