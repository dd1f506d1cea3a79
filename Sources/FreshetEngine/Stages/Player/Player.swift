internal import FreshetCore
internal import Glibc

/// The players that Freshet knows, best first, and their command lines. Their users' own settings apply to all else.
enum Player: String, CaseIterable {
    case mpv, vlc, ffplay

    /// What the user wants of the window.
    struct Window {
        var isFullscreen = false
        var tile: Tile?
        var title = ""
        /// The subtitles that are shown, and their PID if the stream has named it before the player starts.
        var subtitles: Language?
        var subtitlePID: UInt16?
        /// Only VLC must be told, and only for a tile.
        var pictureSize: PictureSize?
    }

    /// Each thread of a decoder delays its pictures by one, and the margin has time for few.
    private static let decoderThreadCount = 4

    /// True if a folder of PATH has the program.
    var isInstalled: Bool {
        let folders = getenv("PATH").map { String(cString: $0) } ?? "/usr/bin:/bin"
        return folders.split(separator: ":").contains { access("\($0)/\(rawValue)", X_OK) == 0 }
    }

    /// The Debian package that has the program.
    var package: String { self == .ffplay ? "ffmpeg" : rawValue }

    /// Words in a message by which the player says that it shows no picture, although it goes on running.
    var noPictureWords: String? {
        switch self {
        case .mpv: "Error opening/initializing the "
        case .vlc: getenv("WAYLAND_DISPLAY") == nil ? "xcb vout display error: window not available" : nil
        case .ffplay: nil
        }
    }

    /// True if the environment names a display.
    static var hasDisplay: Bool { getenv("DISPLAY") != nil || getenv("WAYLAND_DISPLAY") != nil }

    /// The player's environment. Where SDL cannot open a window, it draws into memory and says nothing, unless its drivers
    /// are named. Without any display, ffplay may do that, to play the sound.
    var environment: [String] {
        var variables = ChildProcess.ownEnvironment
        if getenv("SDL_VIDEODRIVER") == nil, self != .ffplay || Player.hasDisplay {
            variables.append("SDL_VIDEODRIVER=x11,wayland,kmsdrm")
        }
        return variables
    }

    /// Words in a message by which the player says that the user has closed its window, although it goes on running.
    var closedWindowWords: String? { self == .vlc ? "X server failure" : nil }

    /// The command line. mpv reads commands from the descriptor `control`, and VLC from its standard input. ffplay takes
    /// none, and reads the stream from its standard input.
    func words(window: Window, control: Int32) -> [String] {
        switch self {
        case .mpv: [rawValue] + Player.mpvOptions(window, control: control)
        case .vlc: [rawValue] + Player.vlcOptions(window)
        case .ffplay: [rawValue] + Player.ffplayOptions(window)
        }
    }

    private static func mpvOptions(_ window: Window, control: Int32) -> [String] {
        var words = [
            "--input-ipc-client=fd://\(control)", "--input-terminal=no", "--quiet", "--msg-level=all=error",
            // It starts while the first keyframe is awaited, and exits at the end of the stream.
            "--idle=once", "--script-opts-append=osc-idlescreen=no",
            "--keep-open=no", "--loop-file=no", "--loop-playlist=no", "--resume-playback=no",
            // Without the last option, FFmpeg holds everything back while it makes sure of the audio's codec.
            "--demuxer-lavf-format=mpegts", "--demuxer-lavf-analyzeduration=0.1",
            "--demuxer-lavf-o-append=max_probe_packets=1",
            "--cache=yes", "--cache-pause=no", "--demuxer-max-back-bytes=0",
            "--vd-lavc-threads=\(decoderThreadCount)",
            // Its position is then the stream's timestamp, by the clock of the sound, also without a sound card.
            "--pause", "--rebase-start-time=no", "--audio-pitch-correction=no",
            "--audio-fallback-to-null=yes",
            "--force-media-title=\(window.title)",
        ]
        if hasDisplay { words.append("--force-window=immediate") }
        if window.isFullscreen { words.append("--fullscreen") }
        if let language = window.subtitles {
            let codes = language.codes.joined(separator: ",")
            words += ["--sid=auto", "--sub-visibility=yes", "--slang=\(codes)"]
        }
        if let tile = window.tile { words += ["--vf-append=lavfi=[\(tile.cropFilter)]", "--keepaspect=no"] }
        return words
    }

    private static func vlcOptions(_ window: Window) -> [String] {
        var words = [
            "--intf=oldrc", "--rc-fake-tty", "--no-one-instance", "--no-dbus", "--no-color",
            "--play-and-exit", "--no-loop", "--no-repeat", "--no-random", "--no-start-paused",
            // It then follows the arrival of the PCR, and does not raise its delay after a late one.
            "--demux=ts", "--clock-synchro=1", "--clock-jitter=0", "--cr-average=10",
            "--avcodec-threads=\(decoderThreadCount)",
            "--no-video-title-show", "--video-title=\(window.title)",
        ]
        if window.isFullscreen { words.append("--fullscreen") }
        if let language = window.subtitles {
            words += [
                "--spu",
                window.subtitlePID.map { "--sub-track-id=\($0)" } ?? "--sub-language=\(language.code)",
            ]
        }
        if let tile = window.tile, let size = window.pictureSize { words += tile.vlcOptions(size) }
        return words
    }

    private static func ffplayOptions(_ window: Window) -> [String] {
        var words = ["-loglevel", "error", "-autoexit", "-window_title", window.title, "-f", "mpegts"]
        // It then probes only until it knows each track, which may take long for audio in long PES packets.
        words += [
            "-scan_all_pmts", "0", "-fpsprobesize", "0", "-max_probe_packets", "1", "-analyzeduration", "2M",
        ]
        words += ["-threads", "\(decoderThreadCount)"]
        if window.isFullscreen { words.append("-fs") }
        // It would show the first subtitles unasked.
        words += window.subtitlePID.map { ["-sst", "i:\($0)"] } ?? ["-sn"]
        if let tile = window.tile { words += ["-vf", tile.cropFilter] }
        return words + ["-i", "-"]
    }
}
