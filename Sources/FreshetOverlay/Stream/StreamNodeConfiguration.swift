package import FreshetCore

extension StreamNode {
    /// What a node is made of.
    package struct Configuration {
        /// Addresses that the source sends to. Several carry the same stream (SMPTE ST 2022-7).
        package var paths: [DirectPath.Configuration] = []
        /// The relay tree, if the node is a member of one.
        package var tree: TreePath.Configuration?
        /// False for raw transport stream, which has one direct path and no repair.
        package var isRTP = true
        /// A sender is admitted even if its RTP payload is no transport stream, as a simulated one's is not.
        package var admitsAnyPayload = false
        /// Set for a signed stream: no other packet is noted, forwarded or delivered.
        package var authentication: Authenticator.Configuration?
        /// With one direct path, RTP and raw transport stream are both accepted, whatever ``isRTP`` says.
        package var detectsFormat = false
        /// Packets that a sender without RTCP must send to become the source. They are held until then.
        package var probation = 0
        /// Whether the direct paths send NACKs.
        package var repair = RepairMode.auto
        /// How long a packet that a direct path lost is of use.
        package var latency = Nanoseconds.milliseconds(200)
        /// The latency adapts to how long retransmissions take, and each packet carries it to the stages downstream.
        package var hasAutomaticLatency = false
        /// FEC that comes by the direct paths is decoded.
        package var decodesFEC = true
        /// What the node does when its link is slower than the stream.
        package var congestion = CongestionMonitor.Mode.on
        /// The end of a stream on the direct paths is not the node's: it waits for the next.
        package var stays = false
        /// The ``PacketInfo/epoch`` of its first source.
        package var firstEpoch: UInt32 = 0
        /// False for a node that only forwards: ``StreamNode/nextPacket()`` gives nothing.
        package var delivers = true
        /// Packets that wait for ``StreamNode/nextPacket()`` at most; more are dropped and counted.
        package var queueLimit = 1024
        /// The sockets are read at intervals, so a pause between two reads is no pause of the stream.
        package var isReadAtIntervals = false
        /// The first packets are kept for FEC and for neighbours' NACKs before the source has shown that it offers repair.
        package var expectsRepair = true

        /// A node without paths.
        package init() {}
    }
}
