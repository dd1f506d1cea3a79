import FreshetWire

/// The PAT and PMT of renditions: the source's, in which the video is H.264.
enum RenditionTables {
    /// The stream type of H.264.
    static let streamType: UInt8 = 0x1B

    /// What a rendition begins with, in a stream whose video `finder` has found.
    static func packets(of finder: KeyframeFinder) -> [UInt8] {
        finder.reader.associationPackets + mapPackets(of: finder)
    }

    /// The packets that replace the source's last PMT.
    static func mapPackets(of finder: KeyframeFinder) -> [UInt8] {
        let reader = finder.reader
        var packets = reader.mapPackets
        guard finder.streamType != streamType,
            let main = reader.directory.programs.first(where: { $0.entry == reader.program }),
            !main.map.isEmpty
        else { return packets }
        let section = rewrite(main.map, video: finder.pid)
        TableSection(parsing: section.span.bytes)?
            .write(pid: main.entry.mapPID, lastCounter: main.mapCounter, into: &packets)
        return packets
    }

    /// The PMT `section` with H.264 on the PID `video`. Its version differs, so that a player reads it after a switch.
    private static func rewrite(_ section: [UInt8], video: UInt16) -> [UInt8] {
        var section = Array(section.dropLast(4))
        func field(at offset: Int, bits: Int) -> Int {
            (Int(section[offset]) << 8 | Int(section[offset + 1])) & (1 << bits - 1)
        }
        var offset = section.count >= 12 ? 12 + field(at: 10, bits: 12) : section.count
        while offset + 5 <= section.count {
            if field(at: offset + 1, bits: 13) == Int(video) { section[offset] = streamType }
            offset += 5 + field(at: offset + 3, bits: 12)
        }
        section[5] ^= 0x20
        let checksum = SectionChecksum.of(section.span.bytes)
        section.append(bigEndian: checksum)
        return section
    }
}
