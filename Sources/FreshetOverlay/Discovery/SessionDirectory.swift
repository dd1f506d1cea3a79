package import FreshetCore
package import FreshetWire

/// The streams that are announced by SAP (RFC 2974) at present. Announcements are not authenticated, so an entry is
/// changed or deleted only by the host that it came from.
package struct SessionDirectory: Sendable {
    /// One announced stream.
    package struct Entry: Sendable {
        /// What was announced.
        package let description: SessionDescription
        /// The host that the announcement came from.
        package let announcer: PeerAddress
        /// The network interface that it came by.
        package let interface: String
        fileprivate let hash: UInt16
        fileprivate let heard: Instant
        /// The longest time between two of its announcements; zero after the first.
        fileprivate let period: Nanoseconds

        /// RFC 2974 §4: ten periods or one hour, whichever is longer.
        fileprivate var expiryDeadline: Instant { heard + max(period * 10, .seconds(3600)) }

        /// A restarted sender has a new hash and session ID, and FFmpeg gives all sessions one ID. So a stream is
        /// identified by its destination, and a tree also by its name.
        fileprivate func isOfSameStream(as other: SessionDescription) -> Bool {
            func tree(_ stream: SessionDescription) -> Substring? {
                stream.transport == .tree ? stream.freshetURL?.prefix { $0 != "?" } : nil
            }
            return description.port == other.port && description.address == other.address
                && tree(description) == tree(other)
        }
    }

    /// Entries at most.
    package static let entryLimit = 1024

    private var all: [Entry] = []
    /// Packets that were malformed, encrypted or compressed, or described no stream.
    package private(set) var unreadableCount = 0
    /// Announcements that found the directory full.
    package private(set) var overflowCount = 0

    /// An empty directory.
    package init() {}

    /// The entries, in the order in which they were first heard.
    package func entries(at now: Instant) -> [Entry] { all.filter { $0.expiryDeadline > now } }

    /// Takes a datagram from the SAP port. Returns the entry that it announces, if any.
    @discardableResult
    package mutating func receive(
        _ datagram: RawSpan, from sender: PeerAddress, interface: String, now: Instant
    ) -> Entry? {
        guard let packet = SAPPacket(parsing: datagram) else {
            unreadableCount += 1
            return nil
        }
        let description = SessionDescription(announced: packet.payload)
        if packet.isDeletion {
            // Two of a host's streams may have the same 16-bit hash.
            all.removeAll { entry in
                entry.hash == packet.hash && entry.announcer.isSameHost(as: sender)
                    && description.map(entry.isOfSameStream) ?? true
            }
            return nil
        }
        guard let description else {
            unreadableCount += 1
            return nil
        }
        let known = all.firstIndex {
            $0.announcer.isSameHost(as: sender) && $0.isOfSameStream(as: description)
        }
        let entry = Entry(
            description: description, announcer: sender, interface: interface, hash: packet.hash, heard: now,
            period: known.map { max(all[$0].period, now - all[$0].heard) } ?? .zero)
        if known == nil, all.count == SessionDirectory.entryLimit {
            all.removeAll { $0.expiryDeadline <= now }
        }
        if let known {
            all[known] = entry
        } else if all.count < SessionDirectory.entryLimit {
            all.append(entry)
        } else {
            overflowCount += 1
        }
        return entry
    }
}
