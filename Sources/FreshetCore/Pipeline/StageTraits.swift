/// What a built-in stage does beyond its ``StageRole``, as far as the engine and the service depend on that.
package struct StageTraits: OptionSet, Sendable {
    package let rawValue: UInt32

    package init(rawValue: UInt32) { self.rawValue = rawValue }

    /// FFmpeg opens its sources, whose URLs may contain commas.
    package static let opensMedia = StageTraits(rawValue: 1 << 0)
    /// It reads a file as fast as the later stages take it.
    package static let readsAhead = StageTraits(rawValue: 1 << 1)
    /// It receives RTP or UDP, and counts the stream that arrives.
    package static let receivesDatagrams = StageTraits(rawValue: 1 << 2)
    /// It sends RTP or UDP, and counts the stream that leaves.
    package static let sendsDatagrams = StageTraits(rawValue: 1 << 3)
    /// Its source or destination is a list of URLs, joined by commas.
    package static let hasURLList = StageTraits(rawValue: 1 << 4)
    /// It is the source of a relay tree.
    package static let treeSource = StageTraits(rawValue: 1 << 5)
    /// It is a member of a relay tree, and forwards to its children whatever becomes of the later stages.
    package static let treeMember = StageTraits(rawValue: 1 << 6)
    /// It announces the groups and trees of the other outputs.
    package static let announces = StageTraits(rawValue: 1 << 7)
    /// It keeps a peer cache outside a tree.
    package static let storesPackets = StageTraits(rawValue: 1 << 8)
    /// It serves a cache folder under a token of its own.
    package static let seeds = StageTraits(rawValue: 1 << 9)
    /// It serves HTTP clients.
    package static let servesHTTP = StageTraits(rawValue: 1 << 10)
    /// It gives the stream to the HTTP clients of a channel.
    package static let servesChannel = StageTraits(rawValue: 1 << 11)
    /// It writes recordings.
    package static let records = StageTraits(rawValue: 1 << 12)
    /// It queues what it takes, also while it is not connected, so only the bytes that it has sent count.
    package static let queuesBytes = StageTraits(rawValue: 1 << 13)
    /// It is an output that counts its own bytes.
    package static let countsBytes = StageTraits(rawValue: 1 << 14)
    /// It has branches.
    package static let hasBranches = StageTraits(rawValue: 1 << 15)
    /// It releases packets by the stream's clock.
    package static let paces = StageTraits(rawValue: 1 << 16)
    /// It puts packets in order, and waits up to its `latency` for a missing one.
    package static let reorders = StageTraits(rawValue: 1 << 17)
    /// It gives the same bytes of MPEG-TS that it takes.
    package static let keepsPayload = StageTraits(rawValue: 1 << 18)
    /// It cannot fail, so it needs no supervisor.
    package static let neverFails = StageTraits(rawValue: 1 << 19)
    /// It plays a backup while the source is away.
    package static let playsBackup = StageTraits(rawValue: 1 << 20)
    /// It transcodes, and holds frames until later ones come.
    package static let transcodes = StageTraits(rawValue: 1 << 21)
    /// It makes scaled renditions, and holds frames until later ones come.
    package static let scales = StageTraits(rawValue: 1 << 22)
    /// It encrypts the stream if it has a stream secret.
    package static let encrypts = StageTraits(rawValue: 1 << 23)
    /// It decrypts the stream if it has a stream secret.
    package static let decrypts = StageTraits(rawValue: 1 << 24)
    /// It takes only packets that were signed before.
    package static let needsSignatures = StageTraits(rawValue: 1 << 25)
    /// It writes a channel's own recording for viewers who rewind.
    package static let recordsForRewind = StageTraits(rawValue: 1 << 26)
    /// It reads the input of an earlier receiver that cannot: see ``InputHandover``.
    package static let takesOverInput = StageTraits(rawValue: 1 << 27)
}

/// The rules of a built-in stage that depend on its arguments.
package final class StageRules: Sendable {
    /// What the API calls an output of this stage.
    package enum OutputName: Sendable {
        case stageName
        /// The scheme of its destination.
        case scheme
        case fixed(String)
    }

    package let outputName: OutputName
    /// Its destination, where that is not just the value of a parameter.
    package let destination: (@Sendable (StageArguments) -> String?)?
    /// What `freshet check` warns of, for a stage that is fed these kinds of data.
    package let warnings: (@Sendable (StageArguments, PortKinds) -> [String])?
    /// Checks the arguments, where making the stage might wait for a disk.
    package let check: (@Sendable (StageArguments) throws(StageError) -> Void)?
    /// The part of a parameter's value whose change needs a new stage; `nil` if there is none.
    package let significantText: (@Sendable (_ name: String, _ text: String, StageArguments) -> String?)?

    package init(
        outputName: OutputName = .stageName, destination: (@Sendable (StageArguments) -> String?)? = nil,
        warnings: (@Sendable (StageArguments, PortKinds) -> [String])? = nil,
        check: (@Sendable (StageArguments) throws(StageError) -> Void)? = nil,
        significantText: (@Sendable (String, String, StageArguments) -> String?)? = nil
    ) {
        self.outputName = outputName
        self.destination = destination
        self.warnings = warnings
        self.check = check
        self.significantText = significantText
    }
}
