package import FreshetCore
import Synchronization

/// Carries the frames of a backup source from the thread that reads it to a ``FailoverSwitch``.
package final class FrameFeed: Sendable {
    let queue: FrameQueue
    private let lastDelivery = Atomic<UInt16>(Delivery.stored.rawValue)

    private let lastProblem = Mutex<String?>(nil)

    /// A feed that signals the event descriptor `wakeup`, until it is closed.
    init(wakeup: Int32) { queue = FrameQueue(capacity: 64, wakeup: wakeup) }

    /// How the source delivers.
    var delivery: Delivery { Delivery(rawValue: lastDelivery.load(ordering: .relaxed)) ?? .stored }

    /// Hands over the format or frame in `packet`, waiting for space; false when no more are wanted.
    package func send(_ packet: consuming Packet) -> Bool {
        var packet = packet
        lastDelivery.store(packet.info.flags.delivery.rawValue, ordering: .relaxed)
        guard let ffmpeg = try? FFmpeg.load(), let event = FrameEvent.take(from: &packet, ffmpeg) else {
            return true
        }
        return queue.append(event)
    }

    /// Hands over a notice.
    package func send(notice: String) { queue.append(.notice(notice)) }

    /// Why the source cannot be played now.
    package var problem: String? {
        get { lastProblem.withLock { $0 } }
        set { lastProblem.withLock { $0 = newValue } }
    }
}
