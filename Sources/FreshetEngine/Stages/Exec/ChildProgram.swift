internal import CLinux
internal import FreshetCore
internal import Glibc

/// A program that was started with pipes as its standard input and output; packets go in, packets come out.
///
/// All pipes are non-blocking: a full or empty one is back-pressure. The program is in a process group of its
/// own, so an interrupt from the keyboard ends it through its input, not behind our back. When dropped, it is
/// ended, and with it what it has started.
final class ChildProgram {
    /// The most bytes of output in one packet: seven transport stream packets.
    private static let chunkByteCount = 1316
    private static let lengthByteCount = 4
    /// How often the end of the program is looked for once its pipes are closed.
    private static let reapInterval = Nanoseconds.milliseconds(10)
    /// How long a program may take nothing, once the end was requested, before it gets no more; and what it has left behind
    /// may give nothing, before it is not heard any more.
    private static let stuckInterval = Nanoseconds.milliseconds(500)
    /// How long a program may take to end after its input was closed, before the user is notified that it is waited for; or
    /// it is told to end, once the end was requested. What it has started and left behind is told to end then in any case.
    private static let noticeTimeout = Nanoseconds.seconds(5)
    /// How long it may take from then on, before it is ended.
    private static let terminationTimeout = Nanoseconds.seconds(2)

    /// The first word of its command.
    let name: String
    private let isFramed: Bool
    let poller: SharedPoller
    private let process: ChildProcess
    // Unchecked exclusivity: the program belongs to one stage on one thread.
    private var inputPipe: Int32 = -1
    private var outputPipe: Int32 = -1
    @exclusivity(unchecked) private var pendingInput: FixedRing<Packet>
    @exclusivity(unchecked) private var pendingOffset = 0
    @exclusivity(unchecked) private var partial: Packet?
    /// The program gets no more: it has closed its input, or takes nothing and is to end.
    private(set) var isInputBroken = false
    /// When ``hasEnded(_:)`` must be asked again if no pipe becomes ready.
    private(set) var nextDeadline: Instant?
    /// When the program last took or gave something, or was told to end.
    @exclusivity(unchecked) private var lastMove = Instant.zero
    /// Freshet has cut the program short: what it ends with is no failure of its own.
    private var isCutShort = false
    private var isEndRequested = false
    /// The user was notified that the program is waited for.
    private var isWaitReported = false
    private var hasExited = false
    /// What the program's output inherits from its input: the source, and how that delivers.
    @exclusivity(unchecked) private var inherited = PacketInfo()
    /// The program has closed its output.
    private var hasClosedOutput = false

    /// Starts the first word of `command` with the others as arguments.
    init(_ command: String, input: Bool, output: Bool, isFramed: Bool, poller: SharedPoller)
        throws(StageError)
    {
        let words = try CommandLineWords.split(command)
        name = words[0]
        self.isFramed = isFramed
        pendingInput = FixedRing(capacity: 1)
        // A program that reads no more is an end to look into, not a signal to die of.
        if input { signal(SIGPIPE, SIG_IGN) }
        self.poller = poller
        let toChild = try input ? Pipe() : nil
        let fromChild = try output ? Pipe() : nil
        process = try ChildProcess(words, input: toChild?.readEnd, output: fromChild?.writeEnd)
        if let toChild {
            close(toChild.readEnd)
            inputPipe = toChild.writeEnd
            _ = clinux_set_nonblocking(inputPipe, 1)
        }
        if let fromChild {
            close(fromChild.writeEnd)
            outputPipe = fromChild.readEnd
            _ = clinux_set_nonblocking(outputPipe, 1)
        }
        if inputPipe >= 0 { try poller.add(inputPipe, isWritten: true) }
        if outputPipe >= 0 { try poller.add(outputPipe) }
    }

    deinit {
        if inputPipe >= 0 { close(inputPipe) }
        if outputPipe >= 0 { close(outputPipe) }
    }

    var pollDescriptor: Int32 { poller.number }
    var exitStatus: Int32? { process.exitStatus }

    private struct Pipe {
        var readEnd: Int32
        var writeEnd: Int32

        init() throws(StageError) {
            var ends: [Int32] = [-1, -1]
            guard clinux_pipe(&ends) == 0 else { throw .failure("cannot create a pipe") }
            readEnd = ends[0]
            writeEnd = ends[1]
        }
    }

    // MARK: Writing

    /// Writes packets to the program's input as far as the pipe takes them.
    func write(_ input: inout PacketBatch, context: inout StageContext) {
        guard inputPipe >= 0 else { return }
        while true {
            if pendingInput.isEmpty {
                guard let packet = input.popFirst() else { return }
                context.counters.add(.bytesIn, packet.byteCount)
                inherit(from: packet.info)
                pendingInput.append(packet)
                pendingOffset = isFramed ? -ChildProgram.lengthByteCount : 0
            }
            guard writePending(context.now) else { return }
            _ = pendingInput.popFirst()
        }
    }

    private func inherit(from info: PacketInfo) {
        inherited.ssrc = info.ssrc
        inherited.epoch = info.epoch
        inherited.flags.delivery = info.flags.delivery
        inherited.isRemuxed = info.isRemuxed
    }

    /// Writes what is left of the pending packet; false when the pipe is full or broken.
    private func writePending(_ now: Instant) -> Bool {
        let byteCount = pendingInput[0].byteCount
        while pendingOffset < byteCount {
            let written: Int
            if pendingOffset < 0 {
                var length = UInt32(byteCount).bigEndian
                let skip = ChildProgram.lengthByteCount + pendingOffset
                written = withUnsafeBytes(of: &length) {
                    Glibc.write(
                        inputPipe, $0.baseAddress.map { $0 + skip }, ChildProgram.lengthByteCount - skip)
                }
            } else {
                let bytes = pendingInput[0].unsafeBytes
                written = Glibc.write(
                    inputPipe, bytes.baseAddress.map { $0 + pendingOffset }, byteCount - pendingOffset)
            }
            if written < 0 && errno == EINTR { continue }
            if written < 0 && errno == EAGAIN { return false }
            if written < 0 {
                breakInput(now)
                return false
            }
            pendingOffset += written
            lastMove = now
        }
        return true
    }

    /// Closes the program's input, once what is pending was written.
    func closeInput(_ now: Instant) {
        guard inputPipe >= 0, pendingInput.isEmpty || writePending(now) else { return }
        pendingInput.removeAll()
        close(inputPipe)
        inputPipe = -1
        lastMove = now
    }

    /// Closes the program's input; what is pending is dropped.
    private func breakInput(_ now: Instant) {
        isInputBroken = true
        pendingInput.removeAll()
        closeInput(now)
    }

    // MARK: Reading

    /// Reads the program's output into packets as far as there is some and space for it.
    func read(into output: inout PacketBatch, context: inout StageContext) throws(StageError) {
        guard outputPipe >= 0 else { return }
        while !output.isFull {
            if partial == nil { partial = context.allocate() }
            guard var packet = partial.take() else { return }
            let wanted = try wantedByteCount(&packet)
            let space = packet.unsafeWritableBytes
            let count = Glibc.read(
                outputPipe, space.baseAddress.map { $0 + packet.byteCount }, wanted - packet.byteCount)
            if count >= 0 { lastMove = context.now }
            if count > 0 {
                packet.setByteCount(packet.byteCount + count)
                try complete(packet, into: &output, context: &context)
                continue
            }
            if count < 0 && errno == EAGAIN { return try giveWhole(packet, into: &output, context: &context) }
            if count < 0 && errno == EINTR {
                partial = consume packet
                continue
            }
            close(outputPipe)
            outputPipe = -1
            hasClosedOutput = true
            if packet.byteCount > 0 && !isFramed { give(packet, into: &output, context: &context) }
            return
        }
        // There was no space: if anybody waits, it is the program.
        lastMove = context.now
    }

    /// How many bytes the packet under way must have before it can be given.
    private func wantedByteCount(_ packet: inout Packet) throws(StageError) -> Int {
        guard isFramed else { return ChildProgram.chunkByteCount }
        if packet.byteCount < ChildProgram.lengthByteCount { return ChildProgram.lengthByteCount }
        let length = ChildProgram.frameLength(packet)
        let space = packet.byteCount + packet.spareByteCount - ChildProgram.lengthByteCount
        guard length <= space else {
            throw .failure("\(name) wrote a packet of \(length) bytes; the limit is \(space)")
        }
        return ChildProgram.lengthByteCount + length
    }

    private static func frameLength(_ packet: borrowing Packet) -> Int {
        let bytes = packet.unsafeBytes
        return Int(bytes[0]) << 24 | Int(bytes[1]) << 16 | Int(bytes[2]) << 8 | Int(bytes[3])
    }

    private func complete(
        _ packet: consuming Packet, into output: inout PacketBatch, context: inout StageContext
    ) throws(StageError) {
        let wanted = try wantedByteCount(&packet)
        if packet.byteCount < wanted
            || (isFramed && packet.byteCount == ChildProgram.lengthByteCount && wanted > packet.byteCount)
        {
            partial = consume packet
        } else {
            if isFramed { packet.removeFirst(ChildProgram.lengthByteCount) }
            give(packet, into: &output, context: &context)
        }
    }

    /// Nothing more is there now: whole transport stream packets are given at once, the rest waits.
    private func giveWhole(
        _ packet: consuming Packet, into output: inout PacketBatch, context: inout StageContext
    ) throws(StageError) {
        context.isReadable = false
        let whole = packet.byteCount / 188 * 188
        guard !isFramed, whole > 0, whole == packet.byteCount else {
            partial = consume packet
            return
        }
        give(packet, into: &output, context: &context)
    }

    private func give(
        _ packet: consuming Packet, into output: inout PacketBatch, context: inout StageContext
    ) {
        packet.info = inherited
        packet.info.arrival = context.now
        context.counters.add(.bytesOut, packet.byteCount)
        output.append(packet)
    }

    // MARK: The end

    /// True when the program has ended and its output was read; throws when it ended with an error of its own.
    ///
    /// It has all the time that it takes, as in a shell's pipeline. Once the end was requested, one that takes nothing gets
    /// no more, and one that gives nothing is told to end.
    func hasEnded(context: inout StageContext) throws(StageError) -> Bool {
        nextDeadline = nil
        if context.isStopping { breakStuckInput(context.now) }
        // Without this, a program that has died would be noticed only at the next packet.
        if hasClosedOutput, hasClosedInput { breakInput(context.now) }
        if inputPipe >= 0 || (outputPipe >= 0 && !context.isStopping) { return false }
        guard let status = process.reap() else {
            waitForProgram(context: &context)
            return false
        }
        if outputPipe >= 0 { breakStuckOutput(context.now) }
        if outputPipe >= 0 { return false }
        if !isCutShort, let failure = ChildProcess.failure(of: name, status: status) {
            throw .failure(failure)
        }
        if process.hasGroupEnded() { return true }
        waitForGroup(context: &context)
        return false
    }

    /// True when the pipe to the program is open here, and closed at the other end.
    private var hasClosedInput: Bool {
        var pipe = pollfd(fd: inputPipe, events: 0, revents: 0)
        return inputPipe >= 0 && poll(&pipe, 1, 0) > 0 && pipe.revents & Int16(POLLERR) != 0
    }

    private func breakStuckInput(_ now: Instant) {
        guard !pendingInput.isEmpty else { return }
        let deadline = lastMove + ChildProgram.stuckInterval
        if now < deadline {
            nextDeadline = deadline
        } else {
            isCutShort = true
            breakInput(now)
        }
    }

    /// The program has ended, but something that it has started still holds its output.
    private func breakStuckOutput(_ now: Instant) {
        let deadline = lastMove + ChildProgram.stuckInterval
        if now < deadline {
            nextDeadline = deadline
        } else {
            close(outputPipe)
            outputPipe = -1
        }
    }

    private func isOverdue(_ now: Instant) -> Bool {
        now >= lastMove + (isEndRequested ? ChildProgram.terminationTimeout : ChildProgram.noticeTimeout)
    }

    /// When the program's time is over, it is hurried if the end was requested.
    private func waitForProgram(context: inout StageContext) {
        nextDeadline = context.now + ChildProgram.reapInterval
        guard isOverdue(context.now) else { return }
        if context.isStopping {
            isCutShort = true
            hurry(context.now)
        } else if !isWaitReported {
            isWaitReported = true
            context.report(.notice("waiting for \(name) to exit; press Ctrl-C to stop it"))
        }
    }

    /// What the program has left behind gets some time, because it may still be writing the rest of the stream.
    private func waitForGroup(context: inout StageContext) {
        nextDeadline = context.now + ChildProgram.reapInterval
        if !hasExited, !context.isStopping { lastMove = context.now }
        hasExited = true
        guard isOverdue(context.now) else { return }
        if !isEndRequested {
            context.report(.notice("\(name) has exited, so the processes that it left running are stopped"))
        }
        hurry(context.now)
    }

    /// Tells the program and what it has started to end; the second time it ends them.
    private func hurry(_ now: Instant) {
        process.signal(isEndRequested ? SIGKILL : SIGTERM)
        isEndRequested = true
        lastMove = now
    }
}
