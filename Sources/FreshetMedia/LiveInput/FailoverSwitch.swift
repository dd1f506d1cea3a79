import CFFmpeg
package import FreshetCore
import Glibc

/// Makes one sequence of frames of a primary source and a backup, as a ``FailoverRule`` decides.
///
/// The frames leave in real time. Their timestamps go on across each change, by the time that has passed.
package final class FailoverSwitch {
    /// Becomes readable when there is something to give.
    package let descriptor: Int32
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
    private var feed: FrameFeed?
    /// Events that are ready, in order.
    private var ready: [FrameEvent] = []
    /// Microseconds that are added to the active source's times, and the time at which it took over.
    private var offset: Int64 = 0
    private var begin = Int64.min
    /// Where the frames given so far end; and the last one's time, and when it was given.
    private var end = Int64.min
    private var last: (time: Int64, instant: Instant)?

    /// A switch that waits for `timeout` from `now`, and from each frame of the primary.
    package init(timeout: Nanoseconds, now: Instant) throws(StageError) {
        ffmpeg = try FFmpeg.load()
        (rule, packer) = (FailoverRule(timeout: timeout, now: now), FramePacker(ffmpeg))
        descriptor = cffmpeg_make_event()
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
        let isDemuxed = (try? demuxer?.worker.finish(waiting: 0)) ?? true
        if context.isStopping, !primaryDelivery.isFromNetwork { return true }
        return !give(into: &batch, context: &context) && isDemuxed && !holdsFrame
    }

    private func readPrimary() -> FrameEvent? {
        primaryQueue.next(waits: false) ?? demuxer?.frames.next(waits: false)
    }

    /// False when the demuxer has no space for all of `packet`.
    private func demux(_ packet: inout Packet, context: inout StageContext) -> Bool {
        do throws(StageError) { return try startedDemuxer().write(&packet, waiting: 0) } catch {
            if error.message != demuxerFailure {
                context.report(.notice("cannot play the source: \(error.message)"))
            }
            (demuxerFailure, demuxerRetry) = (error.message, context.now + .seconds(1))
            endDemuxer()
            return true
        }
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
        case .format: if side == rule.active { appendFormat(of: side, at: end) }
        case .frame(let frame):
            let before = rule.active
            guard rule.take(side, isStart: frame.isStart, now: context.now) else { return }
            if side != before { change(to: side, from: before, at: frame, context: &context) }
            let time = frame.time + offset
            guard time >= begin, let format = side == .primary ? primary.format : backup.format else {
                return
            }
            let (packet, base) = (frame.sample.packet, format.tracks[frame.sample.track].timeBase)
            ffmpeg.move(packet, in: base, by: offset, .microseconds)
            if format.tracks[frame.sample.track].isPlayed {
                let stop = ffmpeg.calls.av_rescale_q(packet.pointee.pts, base, .microseconds) + frame.span
                end = max(end, min(stop, time + TimestampLine.jumpLimit))
                last = (time, context.now)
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
        appendFormat(of: side, at: frame.time + offset)
        context.counters[.onBackup] = side == .backup ? 1 : 0
        if side == .backup {
            context.counters.add(.failovers)
            context.report(.notice("the source is away; the backup plays"))
        } else if before != nil {
            context.report(.notice("the source is steady; it replaces the backup"))
        }
    }

    private func appendFormat(of side: FailoverRule.Side, at start: Int64) {
        guard let format = side == .primary ? primary.format : backup.format else { return }
        var medium = format.medium
        medium.startMicroseconds = start
        medium.isStored = false
        ready.append(.format(MediaFormat(format.entries, medium)))
    }
}
