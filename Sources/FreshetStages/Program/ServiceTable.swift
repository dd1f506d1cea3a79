import FreshetCore
import FreshetWire

/// Reads DVB's service description table (ETSI EN 300 468 §5.2.3).
enum ServiceTable {
    static let pid: UInt16 = 0x11
    /// The table that describes this transport stream, not another one.
    static let tableID: UInt8 = 0x42
    /// The original network's ID and a reserved byte stand in front of the services.
    static let headByteCount = 3
    private static let serviceHeadByteCount = 5
    private static let serviceDescriptorTag: UInt8 = 0x48

    /// Calls `body` with the number and the whole entry of each service in `section`.
    static func forEachService(in section: borrowing TableSection, _ body: (UInt16, RawSpan) -> Void) {
        let bytes = section.body
        var start = headByteCount
        while start + serviceHeadByteCount <= bytes.byteCount {
            let end = start + serviceHeadByteCount + Int(bytes.uint16(at: start + 3) & 0x0FFF)
            guard end <= bytes.byteCount else { return }
            body(bytes.uint16(at: start), bytes.extracting(start..<end))
            start = end
        }
    }

    /// The name in the entry of a `service`; empty without one.
    static func name(of service: RawSpan) -> String {
        var name: [UInt8] = []
        let descriptors = service.extracting(serviceHeadByteCount..<service.byteCount)
        Descriptors.forEach(serviceDescriptorTag, in: descriptors) { content in
            // The type, the provider's name with its length, and the length of the service's name come first.
            guard content.byteCount >= 3 else { return }
            let start = 3 + Int(content.uint8(at: 1))
            guard start <= content.byteCount else { return }
            let end = min(start + Int(content.uint8(at: start - 1)), content.byteCount)
            for index in start..<end { name.append(content.uint8(at: index)) }
        }
        return text(name)
    }

    /// The first byte may select a character table (annex A). Those not known here are read as Latin-1.
    private static func text(_ bytes: [UInt8]) -> String {
        let rest = bytes.dropFirst(bytes.first == 0x10 ? 3 : bytes.first ?? 0 < 0x20 ? 1 : 0)
        var text = TextDecoder.utf8OrLatin1(rest)
        if bytes.first == 0x11 { text = TextDecoder.utf16([0xFE, 0xFF] + rest) ?? "" }
        if bytes.first == 0x01 || bytes.starts(with: [0x10, 0x00, 0x05]) {
            let cyrillic = rest.compactMap { Unicode.Scalar(UInt32($0) + ($0 > 0xA0 ? 0x360 : 0)) }
            text = String(String.UnicodeScalarView(cyrillic))
        }
        return String(text.unicodeScalars.filter { $0.properties.generalCategory != .control })
    }
}
