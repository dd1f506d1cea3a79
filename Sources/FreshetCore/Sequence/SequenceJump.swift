/// When a jump of a stream's sequence numbers is believed.
package enum SequenceJump {
    /// A packet that is further ahead of all others needs another one nearby to be believed.
    @inlinable package static var limit: Int64 { 128 }
}
