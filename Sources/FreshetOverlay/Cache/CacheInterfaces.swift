package import FreshetCore
package import FreshetWire

/// What happens on a connection to a coordinator.
package enum LinkEvent: Equatable {
    /// The connection is open, or open again.
    case connected
    /// The coordinator said this.
    case message([UInt8])
    /// The connection is lost, and is being opened again.
    case disconnected
    /// No connection is opened before ``CoordinatorLink/reopen()``, for this reason.
    case refused(String)
}

/// A connection to a coordinator that opens itself again. No call waits.
package protocol CoordinatorLink: AnyObject {
    /// The next event; `nil` when there is none now.
    func next() -> LinkEvent?
    /// Sends `text` if there is a connection.
    func send(_ text: [UInt8])
    /// Connects again after a refusal or ``close()``; false when that is not possible now.
    func reopen() -> Bool
    /// Why there is no connection, once.
    func takeNotice() -> String?
    /// Sends what waits, and connects no more.
    func close()
}

/// What happens on a connection to a holder.
package enum FeedEvent {
    case message([UInt8])
    /// It is over; the text completes "the holder …".
    case failed(String)
}

/// A client's connection to one holder at a time. No call waits.
package protocol FeedLink: AnyObject {
    /// Sends `request` to `holder`, on a new connection if the last request went to another.
    func send(_ request: FeedRequest, to holder: Holder)
    /// The next event.
    func next() -> FeedEvent?
    /// Closes the connection.
    func close()
}

/// What a member reports to its cache.
package struct CacheState: Sendable {
    /// The epoch that still arrives. One that another replaces has not ended, but was interrupted.
    package var live: UInt32? {
        didSet { if let oldValue, live != nil, live != oldValue { noteInterruption(of: oldValue) } }
    }
    /// The last few epochs that the member has stopped receiving before their end.
    package private(set) var interrupted: [UInt32] = []
    /// How far the member's own reader is.
    package var reader: (epoch: UInt32, number: Int64)?
    /// The first packet of the latest epoch whose beginning the coordinator has told.
    package var origin: (epoch: UInt32, first: Int64)?
    /// The key period of new admission tokens.
    package var keyPeriod: UInt32 = 0

    /// The member has stopped receiving `epoch` before its end.
    mutating func noteInterruption(of epoch: UInt32) { interrupted = interrupted.suffix(15) + [epoch] }

    /// Nothing arrives.
    package init() {}
}

/// A member's own store of packets, and the feed that serves it. No call waits for a disk.
package protocol LocalCache: AnyObject {
    /// What it held at the last ``update(_:context:)``, the newest epoch first.
    var holdings: [Holding] { get }
    /// Peers that were fetching then.
    var clientCount: Int { get }
    /// Stores an RTP packet.
    func store(_ packet: RawSpan, epoch: UInt32, number: Int64)
    /// Passes it `state`, and takes its counts and notices.
    func update(_ state: CacheState, context: inout StageContext)
    /// Requests packets as a peer would. The answer covers all that was stored before.
    func fetch(_ request: FeedRequest)
    /// The messages that have come in answer to the last request.
    func takeAnswers() -> [[UInt8]]
    /// Where peers find the feed of a host that its coordinator has `seen` at an address; `nil` without a feed.
    func advertise(seen: PeerAddress?, context: inout StageContext) -> (
        address: PeerAddress, pin: String, key: SipKey
    )?
    /// Stops serving. True once all that waited is written and the counts are final.
    func close(context: inout StageContext) -> Bool
}

/// Stored packets, as a feed reads them.
package protocol PacketArchive: AnyObject {
    /// The packets of `epoch` that it holds.
    func held(of epoch: UInt32) -> RangeSet<Int64>
    /// Appends packet `number` to `message` as a ``FeedRecord``; false if it cannot be read.
    func append(epoch: UInt32, number: Int64, to message: inout [UInt8]) -> Bool
    /// Where a decoder can start at least `back` milliseconds before the newest packet; else the oldest packet.
    func seek(epoch: UInt32, back: Int64) -> Int64?
}

/// What happens at a feed's port. The number is the connection's.
package enum FeedPortEvent {
    case opened(UInt32)
    case message(UInt32, [UInt8])
    case closed(UInt32)
}

/// The port at which a feed takes connections. No call waits.
package protocol FeedPort: AnyObject {
    /// The next event.
    func next() -> FeedPortEvent?
    /// Sends `message` on `connection`.
    func send(_ message: [UInt8], to connection: UInt32)
    /// Bytes that wait to be sent on `connection`.
    func queuedByteCount(of connection: UInt32) -> Int
    /// Ends `connection`, and tells its client why.
    func refuse(_ connection: UInt32, because reason: String)
}
