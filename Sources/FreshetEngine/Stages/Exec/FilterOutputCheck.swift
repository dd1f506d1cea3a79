internal import FreshetCore
internal import FreshetWire

/// Checks that the program of a `--filter` writes MPEG-TS. One message on its standard output shifts every later packet.
struct FilterOutputCheck {
    /// The program's input may have some packets in a row with a damaged sync byte, but fewer than this.
    private static let unsyncedLimit = 8
    private static let silenceTimeout = Nanoseconds.seconds(5)

    private let program: String
    private var unsyncedCount = 0
    /// When the program got its first packet.
    private var firstInput: Instant?
    private var hasWritten = false
    private var isSilenceReported = false

    init(program: String) { self.program = program }

    /// Checks the packets of `output` from `first` on. If they are not MPEG-TS, it removes them and throws.
    mutating func check(_ output: inout PacketBatch, from first: Int, context: inout StageContext)
        throws(StageError)
    {
        if output.count > first { hasWritten = true }
        if !hasWritten, !isSilenceReported, context.counters[.bytesIn] > 0 { checkSilence(context: &context) }
        for index in first..<output.count where !isSynchronised(output[index]) {
            while output.count > index { _ = output.popLast() }
            throw .failure(
                "\(program) wrote something other than MPEG-TS; its messages belong on standard error")
        }
    }

    /// Throws if the program, which has ended, has written nothing.
    func requireOutput() throws(StageError) {
        if !hasWritten { throw .failure(silenceMessage) }
    }

    private var silenceMessage: String {
        "\(program) has written nothing; it must write the stream to standard output, and flush it"
    }

    private mutating func isSynchronised(_ packet: borrowing Packet) -> Bool {
        let bytes = packet.unsafeBytes
        for offset in stride(from: 0, to: bytes.count, by: TSPacket.byteCount) {
            unsyncedCount = bytes[offset] == TSPacket.syncByte ? 0 : unsyncedCount + 1
            if unsyncedCount == FilterOutputCheck.unsyncedLimit { return false }
        }
        // Bytes at the very end that are no packet, unless the program was cut short within one.
        let rest = bytes.count % TSPacket.byteCount
        return rest == 0 || bytes[bytes.count - rest] == TSPacket.syncByte
    }

    private mutating func checkSilence(context: inout StageContext) {
        let start = firstInput ?? context.now
        firstInput = start
        guard context.now - start >= FilterOutputCheck.silenceTimeout else { return }
        isSilenceReported = true
        context.report(.notice(silenceMessage))
    }
}
