import FreshetCore
import FreshetWire

/// Takes one program from a transport stream, without remuxing it.
///
/// The packets of its PMT, PCR, elementary streams and ECMs pass bit for bit, and so do DVB's time tables. The PAT, the
/// SDT and the EIT's present and following events are reduced to it. Everything else is left out.
package struct ProgramFilter: ~Copyable {
    /// TDT and TOT.
    private static let timePID: UInt16 = 0x14

    private var framer = TSFramer()
    private var selector: PacketSelector
    /// Bytes that were in no packet, and so were left out.
    package private(set) var strayByteCount = 0

    /// A filter for the program with this number in the PAT.
    package init(number: UInt16) { selector = PacketSelector(tracker: ProgramTracker(number: number)) }

    /// The number in a stream specifier such as `p:2` or `p:0x1F`; `nil` for any other text.
    package static func number(in specifier: String) -> UInt16? {
        guard specifier.hasPrefix("p:") else { return nil }
        let digits = specifier.dropFirst(2)
        return digits.hasPrefix("0x") ? UInt16(digits.dropFirst(2), radix: 16) : UInt16(digits)
    }

    /// What the stream has in place of the program, in words; `nil` once the program has been found.
    package var alternatives: String? {
        selector.tracker.search.hasFound ? nil : selector.tracker.alternatives
    }

    /// True from the notice that the program is missing until it is there.
    var isMissing: Bool { selector.tracker.search.isReported }

    /// What to report, once: that the program is missing, or is there after all.
    package mutating func takeNotice() -> String? { selector.tracker.notice.take() }

    /// Reads `bytes`, which may be cut anywhere, from `offset` on, and passes each resulting packet to `emit`.
    ///
    /// - Returns: False when `emit` has refused a packet. The next call offers that one again.
    package mutating func filter(_ bytes: RawSpan, from offset: inout Int, _ emit: (RawSpan) -> Bool) -> Bool
    {
        while selector.tracker.output.drain(emit) {
            let piece = framer.next(bytes, &offset)
            switch piece {
            case .none: return true
            case .stray(let count): strayByteCount &+= count
            case .packetInInput: selector.take(bytes.extracting(offset..<offset &+ TSPacket.byteCount), emit)
            case .packetCarried: framer.withCarriedPacket { selector.take($0, emit) }
            }
            framer.take(piece, offset: &offset)
        }
        return false
    }

    /// Decides for each packet, and assembles the tables for the tracker.
    private struct PacketSelector {
        var tracker: ProgramTracker
        var services = SectionAssembler()
        var events = SectionAssembler()

        @inline(__always)
        mutating func take(_ packet: RawSpan, _ emit: (RawSpan) -> Bool) {
            let pid = TSPacket.pid(of: packet)
            let isTable = pid == TSPacket.programAssociationPID || pid == tracker.mapPID
            if tracker.mapPID == nil { tracker.notePacket() }
            let passes =
                !isTable && tracker.pids.contains(pid)
                || (isTable || pid <= ProgramFilter.timePID) && takeTable(packet)
            if passes, !emit(packet) { tracker.output.add(packet: packet) }
        }

        /// Returns true when the packet passes as it is.
        private mutating func takeTable(_ bytes: RawSpan) -> Bool {
            guard let packet = TSPacket(parsing: bytes) else { return false }
            switch packet.pid {
            case TSPacket.programAssociationPID: tracker.take(association: packet, bytes: bytes)
            case tracker.mapPID:
                // The PCR may travel in the PMT's packets.
                let passes = !tracker.isMapShared || tracker.pids.contains(packet.pid)
                tracker.take(map: packet, bytes: bytes, isWritten: !passes)
                if passes { tracker.mapCounter = packet.continuityCounter }
                return passes
            case ServiceTable.pid: services.take(packet, bytes: bytes) { tracker.take(services: $0) }
            case ProgramTracker.eventPID where tracker.mapPID != nil:
                events.take(packet, bytes: bytes) { tracker.take(events: $0) }
            default: return packet.pid == ProgramFilter.timePID && tracker.mapPID != nil
            }
            return false
        }
    }
}
