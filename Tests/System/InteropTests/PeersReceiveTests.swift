import Foundation
import TestSupport
import Testing

/// What Freshet sends, others receive.
@Suite(.timeLimit(.minutes(15)))
struct PeersReceiveTests {
    /// A program that writes the very bytes it gets.
    enum ExactPeer: String, CaseIterable, Sendable {
        case gstreamer, multicat, ffmpeg, vlc

        func command(_ place: Place, _ scheme: String, _ output: String) -> [String] {
            switch self {
            case .gstreamer: Peers.gstreamerReceive(place, scheme, output)
            case .multicat: Peers.multicatReceive(place, scheme, output)
            case .ffmpeg: Peers.ffmpegReceive(place, scheme, output)
            case .vlc: Peers.vlcReceive(place, scheme, output)
            }
        }
    }

    @Test(
        "Programs that keep the bytes get a transport stream bit by bit", .rerunAfterStall,
        arguments: [
            (ExactPeer.gstreamer, "rtp"), (.gstreamer, "udp"), (.multicat, "rtp"), (.multicat, "udp"),
            (.ffmpeg, "udp"),
            (.vlc, "udp"),
        ])
    func exact(peer: ExactPeer, scheme: String) async throws {
        try await Turnstile.shared.pass {
            let scratch = try Scratch()
            let input = try await WholeDatagrams.file("cbr-8.ts", in: scratch)
            let output = scratch.file("out.ts")
            try await receive(peer, scheme, input, output)
            let found = difference(input, output)
            timing { #expect(found == nil, "\(peer) over \(scheme): \(found ?? "")") }
        }
    }

    /// Runs `peer` as the receiver of `input`, until it has as many bytes as were sent or stops getting more.
    private func receive(
        _ peer: ExactPeer, _ scheme: String, _ input: String, _ output: String, options: [String] = []
    ) async throws {
        let network = try await Namespace()
        let place = Place.group()
        let command = peer.command(place, scheme, output)
        let receiver =
            peer == .vlc
            ? try network.startAsUser(command[0], Array(command.dropFirst()))
            : try network.start(command[0], Array(command.dropFirst()))
        try await place.isHeard(by: receiver)
        // FFmpeg empties its sockets after it has opened them. Then it sleeps until a packet comes.
        if peer == .ffmpeg {
            try await wait(for: "FFmpeg to be ready", within: 30) {
                try kernelTable("/proc/\(receiver.identifier)/status").contains("(sleeping)")
            }
        }
        let sent = try await network.start(
            Freshet.path, ["send", input, "--to", place.url(scheme)] + options
        ).end()
        #expect(sent.status == 0, "\(sent)")
        let size = FileManager.default.contents(atPath: input)?.count ?? 0
        // A receiver that buffers may write its last bytes only when it is stopped: the comparison decides.
        try? await wait(for: "all bytes", within: 2) { fileSize(output) >= size }
        try await receiver.stop(SIGINT)
    }

    @Test(
        "Programs that take RTP apart get the frames, unchanged and in order, also of a signed stream",
        .rerunAfterStall,
        arguments: [ExactPeer.ffmpeg, .vlc], [false, true])
    func frames(peer: ExactPeer, isSigned: Bool) async throws {
        try await Turnstile.shared.pass {
            let scratch = try Scratch()
            let input = try await TestMedia.generated("ten.ts")
            let output = scratch.file("out.ts")
            let keys = isSigned ? try await StreamKeys() : nil
            defer { withExtendedLifetime(keys) {} }
            try await receive(peer, "rtp", input, output, options: keys.map { ["--sign", $0.key] } ?? [])
            let sent = try await Frames.decodedVideo(of: input)[0].hashes
            let got = try await Frames.decodedVideo(of: output)[0].hashes
            // Both begin with a keyframe, the first or the second; VLC drops what it has not written when it is stopped.
            let share = peer == .ffmpeg ? 0.79 : 0.6
            timing {
                #expect(
                    Double(got.count) >= share * Double(sent.count),
                    "\(peer): \(got.count) of \(sent.count) frames")
            }
            // At the cut a frame may wait for one that never came.
            #expect(
                isStretch(got.dropLast(4), of: sent),
                "\(peer) has frames that were not sent, or not in this order")
        }
    }

    @Test(
        "Players get every picture of a smoothed stream with its audio in step, also when they join late",
        .rerunAfterStall, arguments: [ExactPeer.ffmpeg, .vlc, .gstreamer], [false, true])
    func smoothed(peer: ExactPeer, isLate: Bool) async throws {
        try await Turnstile.shared.pass {
            let scratch = try Scratch()
            let network = try await Namespace()
            let input = try await TestMedia.generated("lecture.mp4")
            let output = scratch.file("out.ts")
            let place = Place.group()
            let statistics = scratch.file("stats")
            let words = ["send", input, input, "--to", place.url(), "--stats", statistics]
            var sender = isLate ? try network.start(Freshet.path, words) : nil
            if isLate {
                try await wait(for: "two seconds") { scratch.text("stats").count { $0 == "\n" } >= 2 }
            }
            // Each of them takes the stream apart, and writes the frames with the times that it has found.
            var command = peer.command(place, "rtp", output)
            if peer == .gstreamer {
                let queue = "queue max-size-time=0 max-size-buffers=0"
                let remuxer =
                    "tsdemux name=in in. ! \(queue) ! h264parse ! out. in. ! \(queue) ! aacparse ! out. "
                    + "mpegtsmux name=out !"
                command.insert(
                    contentsOf: remuxer.split(separator: " ").map(String.init), at: command.count - 3)
            }
            let start = peer == .vlc ? network.startAsUser : { try network.start($0, $1) }
            let receiver = try start(command[0], Array(command.dropFirst()))
            try await place.isHeard(by: receiver)
            sender = try sender ?? network.start(Freshet.path, words)
            #expect(try await sender?.end(within: 60).status == 0)
            try await receiver.stop(SIGINT, within: 30)
            try await expectInStep(output, with: input)
        }
    }

    /// `output` has a run of at least twelve seconds of the pictures of `input` played twice, and audio at the same times.
    private func expectInStep(_ output: String, with input: String) async throws {
        let sent = try await (Frames.decodedVideo(of: input)[0], Frames.codedAudio(of: input)[0])
        let got = try await (Frames.decodedVideo(of: output)[0], Frames.codedAudio(of: output)[0])
        let pictures = Array(got.0.hashes.dropLast(4))
        timing { #expect(pictures.count >= 300 && isStretch(pictures, of: sent.0.hashes + sent.0.hashes)) }
        // An audio frame that the input has only once tells how far the output's times are from the input's.
        func shifts(_ got: Frames, _ sent: Frames) -> [Double] {
            zip(got.hashes, got.times).compactMap { hash, time in
                guard let index = sent.hashes.firstIndex(of: hash), sent.hashes.lastIndex(of: hash) == index
                else { return nil }
                return time - sent.times[index]
            }
        }
        let picture = try #require(shifts(got.0, sent.0).last)
        let sound = try #require(shifts(got.1, sent.1).last)
        #expect(abs(picture - sound) < 0.04)
    }

    @Test("GStreamer skips the signatures, and gets a signed stream bit by bit")
    func signed() async throws {
        try await Turnstile.shared.pass {
            let keys = try await StreamKeys()
            let (input, output) = (TestMedia.clip("clip.ts"), keys.scratch.file("out.ts"))
            try await receive(
                .gstreamer, "rtp", input, output, options: ["--sign", keys.key, "--speed", "4"])
            // Behind the stream come the null packets of its end.
            let sent = try Data(contentsOf: URL(fileURLWithPath: input))
            let isExact = keys.scratch.bytes("out.ts").starts(with: sent)
            #expect(isExact, "got \(fileSize(output)) of \(sent.count) bytes")
        }
    }

    /// True when `part` is one unbroken stretch of `whole`.
    private func isStretch(_ part: [String], of whole: [String]) -> Bool {
        guard let first = part.first, let start = whole.firstIndex(of: first) else { return false }
        return Array(whole[start...].prefix(part.count)) == part
    }

    @Test("FFmpeg opens the description that the sender wrote")
    func description() async throws {
        try await Turnstile.shared.pass {
            let scratch = try Scratch()
            let network = try await Namespace()
            let input = try await TestMedia.generated("ten.ts")
            let place = Place.group()
            let sender = try network.start(
                Freshet.path,
                ["send", input, "--loop", "--to", place.url(), "--sdp", scratch.file("show.sdp")])
            try await wait(for: "the description") { fileSize(scratch.file("show.sdp")) > 0 }
            let copied = try await network.start(
                "ffmpeg",
                [
                    "-v", "error", "-nostdin", "-protocol_whitelist", "file,rtp,udp", "-i",
                    scratch.file("show.sdp"), "-t", "1",
                    "-map", "0:v", "-c", "copy", "-f", "framehash", "-",
                ]
            ).end(within: 20)
            #expect(copied.status == 0, "\(copied)")
            #expect(copied.output.contains("#codec_id 0: h264"), "\(copied)")
            try await sender.stop()
        }
    }
}

/// Streams cut to whole datagrams of seven packets: GStreamer's payloader keeps a shorter last one to itself, and
/// multicat writes every one in full.
enum WholeDatagrams {
    /// A generated stream, cut, in `scratch`.
    static func file(_ name: String, in scratch: Scratch) async throws -> String {
        let whole = try Data(contentsOf: URL(fileURLWithPath: try await TestMedia.generated(name)))
        let path = scratch.file("whole.ts")
        try whole.prefix(whole.count / 1316 * 1316).write(to: URL(fileURLWithPath: path))
        return path
    }
}
