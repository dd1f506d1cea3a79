package import FreshetCore

/// The settings of the connections to the service's SRT port. A reload may change them.
package struct SRTOptions: Equatable, Sendable {
    /// The passphrase of the channels that have none of their own.
    package var passphrase: String?
    /// How long a lost packet can be retransmitted. A caller may ask for more.
    package var latency = Nanoseconds.milliseconds(120)

    /// The defaults.
    package init() {}

    /// The packets that a publisher's receive buffer can hold: 50 Mbit/s for 7 s more than the latency.
    ///
    /// libsrt fixes this before it reports which latency and MSS a caller has negotiated, so it has space for those. Only
    /// its index is allocated at once, with 32 bytes a packet. The packets take memory while they wait.
    package var publisherPacketCount: Int { Int((latency + .seconds(7)).count / 200_000) }
}
