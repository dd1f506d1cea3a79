import CFFmpeg
import FreshetCore

@testable import FreshetMedia

/// The DVB subtitles of the stream that an input gives, as FFmpeg reads and decodes them.
struct SentSubtitles {
    /// What a track shows from a time on, in milliseconds after the first picture.
    struct Change {
        var time: Int
        var text: String?
        var picture: SubtitlePicture
    }

    private(set) var languages: [String] = []
    private(set) var changes: [[Change]] = []
    let notices: [String]
    let path: String

    init(_ options: MediaInput.Options, in clips: Clips) throws {
        let bench = Bench()
        path = try clips.play(options, on: bench)
        notices = (bench.notices() + bench.muxerNotices).map { $0.replacing(clips.folder + "/", with: "") }
        let demuxer = try Demuxer(FFmpeg.load(), .init(url: path))
        var format = demuxer.format
        let origin = format.medium.startMicroseconds
        var decoders: [SubtitleDecoder] = []
        while let event = try demuxer.next() {
            format = event.format ?? format
            for track in format.tracks where track.codec == AV_CODEC_ID_DVB_SUBTITLE {
                if decoders.contains(where: { $0.track === track }) { continue }
                decoders.append(try SubtitleDecoder(track))
                languages.append(track.identity.language ?? "und")
                changes.append([])
            }
            guard case .frame(let sample) = event,
                let index = decoders.firstIndex(where: { $0.track === format.tracks[sample.track] }),
                let subtitle = decoders[index].decode(sample)
            else { continue }
            let change = Change(
                time: Int(subtitle.start - origin + 5000) / 10_000 * 10,
                text: TextSegment.text(in: sample.bytes),
                picture: subtitle.picture)
            let last = changes[index].last
            let isSame =
                last?.text ?? "" == change.text ?? ""
                && last?.picture.bitmaps.map(\.pixels) ?? [] == change.picture.bitmaps.map(\.pixels)
            if !isSame { changes[index].append(change) }
        }
    }

    /// For each track, its changes such as "500 Hello". A picture without text is "#", and text without a picture has "!".
    var lines: [[String]] {
        changes.map { track in
            track.map { change in
                let text = change.text ?? ""
                let mark = text.isEmpty == change.picture.bitmaps.isEmpty ? "" : text.isEmpty ? "#" : "!"
                return [String(change.time), text + mark].filter { !$0.isEmpty }.joined(separator: " ")
            }
        }
    }
}

extension MediaInput.Options {
    /// The options of `send` for `locations`.
    static func sending(_ locations: String..., subtitles: SubtitleChoice = .auto) -> MediaInput.Options {
        var options = MediaInput.Options(location: locations[0])
        options.furtherLocations = Array(locations.dropFirst())
        options.subtitles = subtitles
        return options
    }
}

extension Clips {
    /// Writes a SubRip file. Its times are milliseconds below a minute.
    @discardableResult
    func subrip(_ name: String, _ cues: (start: Int, end: Int, text: String)...) throws -> String {
        func time(_ value: Int) -> String {
            "00:00:\(String(100 + value / 1000).dropFirst()),\(String(1000 + value % 1000).dropFirst())"
        }
        let blocks = cues.enumerated().map {
            "\($0 + 1)\n\(time($1.start)) --> \(time($1.end))\n\($1.text)\n\n"
        }
        return try write(name, text: blocks.joined())
    }
}
