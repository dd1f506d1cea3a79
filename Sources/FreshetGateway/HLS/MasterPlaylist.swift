internal import FreshetMedia
internal import FreshetWire

/// The master playlist of a stream and its renditions (RFC 8216 §4.3.4.2).
enum MasterPlaylist {
    /// Its name.
    static let name = "master.m3u8"

    /// What is known of one media playlist.
    struct Variant {
        var format: HLSSegment.Format
        /// Bits a second of its largest segment.
        var peakRate: Int
    }

    /// The playlist file, with `query` after each URI.
    static func text(_ variants: [(rendition: Rendition, variant: Variant)], query: String) -> String {
        var text = "#EXTM3U\n#EXT-X-VERSION:3\n"
        for number in Set(variants.flatMap(\.variant.format.captionChannels)).sorted() {
            text += "#EXT-X-MEDIA:TYPE=CLOSED-CAPTIONS,GROUP-ID=\"cc\",NAME=\"CC\(number)\",AUTOSELECT=YES,"
            text += "INSTREAM-ID=\"CC\(number)\"\n"
        }
        // A slate or a still picture may need less than a rendition, and a player reads this list only once.
        let scaledRate = variants.filter { $0.rendition != .source }.map(\.variant.peakRate).max() ?? 0
        for (rendition, var variant) in variants {
            if rendition == .source, variant.peakRate <= scaledRate { variant.peakRate = scaledRate * 2 }
            // A later segment may be larger than those so far. The mean of what is still to come is not known, and a
            // player that was told the mean of a still picture would choose too high a variant.
            var attributes = [
                "BANDWIDTH=\(variant.peakRate * 11 / 10)", "AVERAGE-BANDWIDTH=\(variant.peakRate)",
            ]
            let format = variant.format
            if format.height > 0 { attributes.append("RESOLUTION=\(format.width)x\(format.height)") }
            if let codecs = format.codecs { attributes.append("CODECS=\"\(codecs)\"") }
            if !format.captionChannels.isEmpty { attributes.append("CLOSED-CAPTIONS=\"cc\"") }
            text += "#EXT-X-STREAM-INF:\(attributes.joined(separator: ","))\n"
            text += (rendition == .source ? "" : "\(rendition)/") + HLSOutput.playlistName
            text += query.isEmpty ? "\n" : "?\(query)\n"
        }
        return text
    }
}
