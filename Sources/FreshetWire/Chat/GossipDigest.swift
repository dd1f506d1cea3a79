/// Which lines a member has, and some of its peers. Its layout is in docs/internals/wire-protocol.md.
package struct GossipDigest: Equatable, Sendable {
    /// What a member has of one author.
    package struct Entry: Equatable, Sendable {
        /// See ``ChatLine/author``.
        package var author: UInt64
        /// The member needs no line up to this number.
        package var highest: UInt32
        /// Bit `n`, from the least significant, is set when the member has line `highest + 1 + n`.
        package var held: UInt32

        /// An entry of these values.
        package init(author: UInt64, highest: UInt32, held: UInt32) {
            self.author = author
            self.highest = highest
            self.held = held
        }
    }

    /// The authors that the digest covers. Of one in this range that has no entry, the member has nothing.
    package var authors: ClosedRange<UInt64>
    /// At most ``entryLimit``.
    package var entries: [Entry]
    /// At most ``peerLimit`` addresses of other members.
    package var peers: [PeerAddress]

    /// Entries of a digest at most.
    package static let entryLimit = 64
    /// Addresses of a digest at most.
    package static let peerLimit = 4

    /// A digest of these values.
    package init(authors: ClosedRange<UInt64> = 0...UInt64.max, entries: [Entry], peers: [PeerAddress] = []) {
        self.authors = authors
        self.entries = entries
        self.peers = peers
    }

    /// Appends the digest to `bytes`.
    func write(to bytes: inout [UInt8]) {
        bytes.append(bigEndian: authors.lowerBound)
        bytes.append(bigEndian: authors.upperBound)
        bytes.append(bigEndian: UInt16(truncatingIfNeeded: entries.count))
        bytes.append(bigEndian: UInt16(truncatingIfNeeded: peers.count))
        for entry in entries {
            bytes.append(bigEndian: entry.author)
            bytes.append(bigEndian: entry.highest)
            bytes.append(bigEndian: entry.held)
        }
        for peer in peers {
            bytes.append(bigEndian: peer.high)
            bytes.append(bigEndian: peer.low)
            bytes.append(bigEndian: peer.port)
        }
    }

    /// Reads a digest; `nil` when it is cut short or over a limit.
    static func read(_ reader: inout ByteReader) -> GossipDigest? {
        guard let first = reader.uint64(), let last = reader.uint64(), first <= last,
            let entryCount = reader.uint16(), entryCount <= entryLimit,
            let peerCount = reader.uint16(), peerCount <= peerLimit
        else { return nil }
        var digest = GossipDigest(authors: first...last, entries: [])
        for _ in 0..<entryCount {
            guard let author = reader.uint64(), let highest = reader.uint32(), let held = reader.uint32()
            else { return nil }
            digest.entries.append(Entry(author: author, highest: highest, held: held))
        }
        for _ in 0..<peerCount {
            guard let high = reader.uint64(), let low = reader.uint64(), let port = reader.uint16() else {
                return nil
            }
            digest.peers.append(PeerAddress(high: high, low: low, port: port))
        }
        return digest
    }
}
