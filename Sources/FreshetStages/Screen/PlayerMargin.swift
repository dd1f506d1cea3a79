package import FreshetCore
import FreshetWire

/// Decides how long after its PCR a player shows a stream. That is ``least`` for most streams. It is more for one whose
/// audio comes late or in long PES packets, and for video of few frames a second, since a decoder holds several.
///
/// It depends on the stream's bytes alone, so that all screens decide alike.
package struct PlayerMargin: Sendable {
    /// The time that a player has for demuxing and decoding, whichever it is.
    package static let least = Nanoseconds.milliseconds(200)
    private static let step = Nanoseconds.milliseconds(200)
    private static let limit = Nanoseconds.milliseconds(3000)
    /// How long before its time a player hands sound to its output.
    private static let audioLead = Nanoseconds.milliseconds(120)
    /// A need counts when so many seconds of the last minute have had it. One join or one outage does not.
    private static let recurrence = 3

    /// The margin.
    package private(set) var value = PlayerMargin.least
    /// The decoding times of the last frames. A picture leaves the parser and four decoder threads so many frames late.
    private var frames = InlineArray<6, Int64?>(repeating: nil)
    private var frameIndex = 0
    private var audioTime: Int64?
    /// The most that each second of the PCR has needed.
    private var needs = InlineArray<60, Nanoseconds>(repeating: .zero)
    private var needIndex = 0
    private var second: Int64?

    /// The margin of a stream that has not begun.
    package init() {}

    /// The timestamps begin anew.
    package mutating func restart() {
        frames = InlineArray(repeating: nil)
        audioTime = nil
    }

    /// Takes whole TS packets of a program of `format`. `clock` has not taken them yet.
    package mutating func take(
        _ bytes: RawSpan, format: borrowing ProgramFormat, clock: borrowing ScreenClock
    ) {
        guard var reference = clock.reference else { return }
        if reference / MediaTime.ticksPerSecond != second {
            beginSecond(reference / MediaTime.ticksPerSecond)
        }
        for offset in stride(from: 0, through: bytes.byteCount - TSPacket.byteCount, by: TSPacket.byteCount) {
            let whole = bytes.extracting(offset..<offset + TSPacket.byteCount)
            guard let packet = TSPacket(parsing: whole) else { continue }
            if clock.isReference(packet) { reference = packet.clockReference }
            guard packet.flags.contains(.startsUnit),
                packet.pid == format.videoPID || packet.pid == format.audioPID,
                let header = PESHeader(leniently: packet, bytes: whole),
                let time = header.decodingTime ?? header.presentationTime
            else { continue }
            if packet.pid == format.videoPID {
                frameIndex = (frameIndex + 1) % frames.count
                note(exchange(&frames[frameIndex], with: time), isUsableAt: reference, lead: .zero)
            } else {
                note(exchange(&audioTime, with: time), isUsableAt: reference, lead: PlayerMargin.audioLead)
            }
        }
    }

    private mutating func note(_ time: Int64?, isUsableAt reference: Int64, lead: Nanoseconds) {
        guard let time else { return }
        let lateness = Nanoseconds(ClockReference.step(from: time * 300, to: reference) / 27 * 1000)
        // No margin helps with a still picture, or with timestamps that have nothing to do with the PCR.
        if lateness + lead <= PlayerMargin.limit { needs[needIndex] = max(needs[needIndex], lateness + lead) }
    }

    private mutating func beginSecond(_ next: Int64) {
        second = next
        value = PlayerMargin.least
        while count(above: value) >= PlayerMargin.recurrence { value = value + PlayerMargin.step }
        needIndex = (needIndex + 1) % needs.count
        needs[needIndex] = .zero
    }

    private func count(above margin: Nanoseconds) -> Int {
        var count = 0
        for index in needs.indices where needs[index] > margin { count += 1 }
        return count
    }
}
