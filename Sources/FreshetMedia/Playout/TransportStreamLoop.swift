import FreshetCore
import FreshetWire

/// Plays a transport stream file again and again without demuxing it. Each pass opens the input afresh.
final class TransportStreamLoop {
    /// What follows a pass.
    enum Next {
        case pass(TransportStreamInput)
        case end
        /// Nothing for now; ask again.
        case pause(InputPause)
        /// The input is no single transport stream any more.
        case other(OpenedInput)
    }

    /// So much of a new file shows where its clocks and counters begin.
    private static let headByteCount = 2 << 20

    /// libavformat's muxer adds twice its delay to all times, in ticks of 27 MHz.
    private static let muxerShift = 2 * 27 * SampleMuxer.Options().delay.count / 1000

    private let opener: InputOpener
    private var restamper = StreamRestamper()
    /// `nil` is for ever.
    private var passesLeft: Int?
    /// How long the earlier passes have lasted, in ticks of 27 MHz.
    private var playedTicks: Int64 = 0

    /// A loop of what `opener` has opened, during its first pass.
    init(_ opener: InputOpener) {
        self.opener = opener
        passesLeft = opener.options.rounds.map { $0 - 1 }
    }

    /// True when the current pass follows the one before without a jump.
    var isSteady: Bool { restamper.isSteady }

    /// Restamps the whole packets in `bytes`.
    func pass(_ bytes: UnsafeMutableRawBufferPointer) { restamper.pass(bytes) }

    /// What follows the pass of `last`, which has ended.
    func next(after last: TransportStreamInput) throws(StageError) -> Next {
        if passesLeft == 0 || MediaInterrupt.isRequested { return .end }
        let position = opener.options.position
        let played = Nanoseconds((playedTicks + restamper.playedTicks) / 27 * 1000)
        var input = last
        if !(last.isWhole && opener.isUnchanged(last) && last.bytes.seek(to: 0)) {
            let opened: OpenedInput
            do {
                opened = try opener.reopen(
                    rounds: passesLeft,
                    after: .init(
                        played: played, clock: restamper.end.map { $0 - TransportStreamLoop.muxerShift }))
            } catch {
                guard error.kind == .failure, opener.waitsForMedia else { throw error }
                position?.noteRead(upTo: played)
                return .pause(InputPause(problem: error.message))
            }
            guard case .stream(let found) = opened.source else { return .other(opened) }
            input = found
        }
        let isReplaced = input.version != last.version
        let head = isReplaced || !last.isWhole ? try TransportStreamLoop.head(of: input) : nil
        playedTicks += restamper.beginPass(head: head, isReplaced: isReplaced)
        passesLeft = passesLeft.map { $0 - 1 }
        position?.noteRead(upTo: nil)
        position?.begin(input.entry, at: Nanoseconds(playedTicks / 27 * 1000))
        return .pass(input)
    }

    private static func head(of input: TransportStreamInput) throws(StageError) -> PassTimes {
        var times = PassTimes()
        var framer = TSFramer()
        let buffer = UnsafeMutableRawBufferPointer.allocate(byteCount: 64 << 10, alignment: 64)
        defer { buffer.deallocate() }
        var total = 0
        while total < headByteCount, case let count = try input.bytes.read(into: buffer), count > 0 {
            total += count
            framer.forEachPacket(in: UnsafeRawBufferPointer(rebasing: buffer[..<count]).bytes) { bytes in
                guard let packet = TSPacket(parsing: bytes), packet.pid != TSPacket.nullPID else { return }
                times.note(packet, bytes: bytes)
            }
        }
        guard input.bytes.seek(to: 0) else {
            throw .failure("\(input.name) cannot be played again: it cannot be sought in")
        }
        return times
    }
}
