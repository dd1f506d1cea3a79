import CFFmpeg
import FreshetCore
import Glibc

/// FFmpeg's functions, under their own names, once its libraries are loaded. A copy is one pointer.
///
/// Loading takes some 50 ms and 20 MB, so it happens when media must first be opened that is not a plain
/// transport stream, not at start.
struct FFmpeg: @unchecked Sendable {
    // Safe to share: the table is filled once, under a lock, and never changed or freed.
    private let table: UnsafePointer<cffmpeg_functions>

    /// Loads the libraries at the first call; tells which one is missing.
    static func load() throws(StageError) -> FFmpeg {
        var message = [CChar](repeating: 0, count: 512)
        guard let table = cffmpeg_load(&message, message.count) else {
            throw .failure(String(terminated: message))
        }
        _ = srtLogInstallation
        return FFmpeg(table: table)
    }

    private static let srtLogInstallation: Void = SRTLog.install()

    /// The functions.
    var calls: cffmpeg_functions {
        unsafeAddress { table }
    }

    /// FFmpeg's own words for an error code, with what it logged about it.
    func explain(_ code: Int32) -> String {
        var buffer = [CChar](repeating: 0, count: 256)
        cffmpeg_take_log(&buffer, buffer.count)
        let logged = FFmpeg.withoutAdvice(String(terminated: buffer))
        _ = calls.av_strerror(code, &buffer, buffer.count)
        let words =
            code == Int32(CFFMPEG_PATCH_WELCOME) ? "FFmpeg does not support this" : String(terminated: buffer)
        return logged.isEmpty || logged == words ? words : "\(words): \(logged)"
    }

    /// The sentences of a log line that state a cause. Those that name options of the ffmpeg program, or ask for a bug
    /// report, are no help to a user of Freshet.
    static func withoutAdvice(_ line: String) -> String {
        let advice = [
            " -", "'-", "(-", "option", "flag", "whitelist", "filter", "ffmpeg", "consider", "try ", "use ",
            "please", "upload", "if you", "probesize", "analyzeduration", "_extensions",
        ]
        let sentences = line.replacing("; ", with: ". ").replacing("! ", with: ". ").split(separator: ". ")
        let causes = sentences.filter { sentence in
            let text = " " + sentence.lowercased()
            return !advice.contains { text.contains($0.first?.isLetter == true ? " " + $0 : $0) }
        }
        var text = causes.joined(separator: "; ")
        while text.last == "." || text.last == "!" || text.last == " " { text.removeLast() }
        return text
    }

    /// Forgets what was logged before, so that ``explain(_:)`` tells only of calls made after.
    func forgetLog() {
        var buffer: CChar = 0
        cffmpeg_take_log(&buffer, 1)
    }

    /// The value of the option `name` of a connection, or of one of its protocols.
    func option(_ name: String, of io: UnsafeMutablePointer<AVIOContext>?) -> String? {
        var value: UnsafeMutablePointer<UInt8>?
        guard calls.av_opt_get(io, name, AV_OPT_SEARCH_CHILDREN, &value) >= 0, let value else { return nil }
        defer { calls.av_free(value) }
        return String(cString: value)
    }

    /// True when the last error line that was logged has `words` in it; forgets it.
    func hasLogged(oneOf phrases: [String]) -> Bool {
        // It may be asked for every frame, and Swift's search of a text is slow.
        withUnsafeTemporaryAllocation(of: CChar.self, capacity: 512) { buffer in
            guard let line = buffer.baseAddress else { return false }
            cffmpeg_take_log(line, buffer.count)
            return phrases.contains { strstr(line, $0) != nil }
        }
    }

    /// The codec's short name.
    func codecName(_ id: AVCodecID) -> String {
        calls.avcodec_get_name(id).map { String(cString: $0) } ?? "unknown"
    }

    /// True when `time`, counted in `base`, is known and within 84 years of zero: what a clock shows, even one that
    /// counts from 1970. Sums of a few such times fit 64 bits in any unit.
    func isClockTime(_ time: Int64, in base: AVRational) -> Bool {
        time.magnitude < 1 << 60 && calls.av_rescale_q(time, base, .ticks27M).magnitude < 1 << 56
    }

    /// Moves the times of `packet`, which are counted in `base`, by `duration`, which is counted in `unit`.
    func move(
        _ packet: UnsafeMutablePointer<AVPacket>, in base: AVRational, by duration: Int64, _ unit: AVRational
    ) {
        if duration == 0 { return }
        let ticks = calls.av_rescale_q(duration, unit, base)
        if packet.pointee.dts != unknownTimestamp { packet.pointee.dts &+= ticks }
        if packet.pointee.pts != unknownTimestamp { packet.pointee.pts &+= ticks }
    }

    /// The entries of one of FFmpeg's dictionaries.
    func entries(_ dictionary: OpaquePointer?) -> NamedValues {
        var entries: NamedValues = []
        var entry: UnsafeMutablePointer<AVDictionaryEntry>?
        while true {
            entry = calls.av_dict_get(dictionary, "", entry, AV_DICT_IGNORE_SUFFIX)
            guard let found = entry else { return entries }
            entries.append((String(cString: found.pointee.key), String(cString: found.pointee.value)))
        }
    }

    /// Replaces the codec configuration (extradata) of `parameters`.
    func setExtradata(
        _ bytes: [UInt8], of parameters: UnsafeMutablePointer<AVCodecParameters>
    ) throws(StageError) {
        calls.av_free(parameters.pointee.extradata)
        parameters.pointee.extradata = nil
        parameters.pointee.extradata_size = 0
        if bytes.isEmpty { return }
        guard let data = calls.av_mallocz(bytes.count + Int(AV_INPUT_BUFFER_PADDING_SIZE)) else {
            throw .failure("out of memory for a codec configuration")
        }
        data.copyMemory(from: bytes, byteCount: bytes.count)
        parameters.pointee.extradata = data.assumingMemoryBound(to: UInt8.self)
        parameters.pointee.extradata_size = Int32(bytes.count)
    }
}

/// Options or metadata, in order.
typealias NamedValues = [(name: String, value: String)]

extension NamedValues {
    /// The last value called `name`.
    func value(_ name: String) -> String? { last { $0.name == name }?.value }
}

/// A timestamp that is not known (FFmpeg's AV_NOPTS_VALUE).
let unknownTimestamp = Int64.min

extension AVRational {
    /// Ticks of 27 MHz.
    static var ticks27M: AVRational { AVRational(num: 1, den: 27_000_000) }
    /// Microseconds, FFmpeg's own base.
    static var microseconds: AVRational { AVRational(num: 1, den: 1_000_000) }
}

/// An FFmpeg dictionary of options; freed with this value.
struct OptionDictionary: ~Copyable {
    private let ffmpeg: FFmpeg
    /// The dictionary, for calls that take its address and replace it.
    var pointer: OpaquePointer?

    /// A dictionary with `options`.
    init(_ ffmpeg: FFmpeg, _ options: [(name: String, value: String)] = []) {
        self.ffmpeg = ffmpeg
        for (name, value) in options { set(name, value) }
    }

    deinit {
        var pointer = pointer
        ffmpeg.calls.av_dict_free(&pointer)
    }

    /// The names of those `options` that FFmpeg has used, which it removes from the dictionary.
    func taken(of options: NamedValues) -> Set<String> {
        Set(options.map(\.name)).subtracting(ffmpeg.entries(pointer).map(\.name))
    }

    /// Sets one option.
    mutating func set(_ name: String, _ value: String) {
        _ = ffmpeg.calls.av_dict_set(&pointer, name, value, 0)
    }
}
