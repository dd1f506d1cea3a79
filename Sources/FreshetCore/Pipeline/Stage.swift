/// One step of a pipeline: a source, a filter or an output.
///
/// A stage needs a ``descriptor``, ``init(arguments:)`` and ``process(_:into:context:)``. All else has defaults. A
/// ``StageRegistration`` makes its name known to pipelines, and a ``StageTester`` runs it in a test.
///
/// The engine makes one call at a time, not always from the same thread, in this order:
///
/// 1. ``init(arguments:)`` checks the arguments.
/// 2. ``start(context:)`` opens files and sockets.
/// 3. ``process(_:into:context:)`` and ``advance(into:context:)`` do the work, as often as there is some.
/// 4. ``finish(into:context:)`` flushes at the end of the stream.
///
/// Other stages, and in a service other channels, share its thread. So a stage must not block, unless its descriptor has
/// ``StageDescriptor/mayBlock``. It should not allocate memory for each packet.
///
/// A stage throws only when it cannot go on, and drops a bad packet with ``StageContext/drop(_:_:)``. After an error it is
/// destroyed without a call of `finish`, so close files in `deinit`. A channel then makes a new one, after a back-off.
public protocol Stage: ~Copyable, SendableMetatype {
    /// The stage's name, ports, parameters and role.
    static var descriptor: StageDescriptor { get }

    /// The types of data that it outputs for `input`. Implement this where the arguments narrow the descriptor's port.
    static func output(of input: PortKinds, arguments: StageArguments) -> PortKinds

    /// How long its calls may block. Implement this where the arguments decide, and not ``StageDescriptor/mayBlock`` alone.
    static func waiting(arguments: StageArguments) -> StageWaiting

    /// True if it releases packets at exact times, as a pacer does. Stages that block briefly then get another thread.
    static func keepsTime(arguments: StageArguments) -> Bool

    /// How many packets it may buffer, if more than a few. The engine enlarges the pool by that number.
    static func heldCount(arguments: StageArguments) -> Int

    /// The engine ignores it.
    @available(*, deprecated, message: "the engine ignores it")
    static var keepsDepartures: Bool { get }

    /// Reads and checks the arguments. It must open nothing: a service also makes stages only to check its file.
    init(arguments: StageArguments) throws(StageError)

    /// Opens files and sockets. It is called once, and may block, as for a name lookup, in a source or an output.
    mutating func start(context: inout StageContext) throws(StageError)

    /// Moves packets from `input` to `output`, while `output` is not full.
    ///
    /// What stays in `input` is offered again, and holds the earlier stages back (back-pressure). A source's `input` is
    /// always empty, and a sink leaves `output` empty. The stage is called when it has input, when its output has space
    /// again, when a descriptor is readable and at ``nextDeadline``. It may also be called when there is nothing to do.
    mutating func process(
        _ input: inout PacketBatch, into output: inout PacketBatch, context: inout StageContext
    ) throws(StageError)

    /// Handles the timer. It is called before `process` once ``nextDeadline`` has come.
    mutating func advance(into output: inout PacketBatch, context: inout StageContext) throws(StageError)

    /// Outputs what is still buffered, after the last input. Returns true when done.
    ///
    /// After false it is called again, when `output` has space or at ``nextDeadline``.
    mutating func finish(into output: inout PacketBatch, context: inout StageContext) throws(StageError)
        -> Bool

    /// The stage's timer, on the clock of ``StageContext/now``; `nil` for none. The engine reads it after each call.
    var nextDeadline: Instant? { get }

    /// A file descriptor whose readiness wakes the stage; -1 for none. The engine reads this once, after `start`.
    ///
    /// It is edge-triggered: new data sets ``StageContext/isReadable``, and the stage clears that when a read would block.
    var pollDescriptor: Int32 { get }

    /// A second file descriptor, for rare events such as RTCP; -1 for none. It sets ``StageContext/isControlReadable``.
    var controlDescriptor: Int32 { get }
}

extension Stage where Self: ~Copyable {
    /// The type of the input, if both ports are alike; otherwise what the descriptor says.
    public static func output(of input: PortKinds, arguments: StageArguments) -> PortKinds {
        descriptor.takes == descriptor.gives ? input : descriptor.gives
    }
    /// As the descriptor says.
    public static func waiting(arguments: StageArguments) -> StageWaiting {
        descriptor.mayBlock ? .long : .never
    }
    /// False.
    public static func keepsTime(arguments: StageArguments) -> Bool { false }
    /// Zero.
    public static func heldCount(arguments: StageArguments) -> Int { 0 }
    /// False.
    @available(*, deprecated, message: "the engine ignores it")
    public static var keepsDepartures: Bool { false }
    /// Nothing to open.
    public mutating func start(context: inout StageContext) throws(StageError) {}
    /// Nothing is due.
    public mutating func advance(into output: inout PacketBatch, context: inout StageContext)
        throws(StageError)
    {}
    /// Nothing is held.
    public mutating func finish(
        into output: inout PacketBatch, context: inout StageContext
    ) throws(StageError) -> Bool { true }
    /// Never.
    public var nextDeadline: Instant? { nil }
    /// None.
    public var pollDescriptor: Int32 { -1 }
    /// None.
    public var controlDescriptor: Int32 { -1 }
}
