import Foundation
import TestSupport
import Testing

/// A bad disk, download or backup harms only its own part of a service, and shows.
@Suite(.timeLimit(.minutes(10)))
struct ServeFaultTests {
    private let clip = TestMedia.clip("clip.ts")
    private let scratch: Scratch
    private let token = "Authorization: Bearer api"

    init() throws { scratch = try Scratch() }

    private func has(_ key: String, _ text: String) -> ([String: Any]) -> Bool {
        { ($0[key] as? String)?.contains(text) == true }
    }

    @Test func `a recording whose disk does not answer is trouble, and holds up no restart`() async throws {
        let source = """
            #include <stdio.h>
            #include <string.h>
            #include <sys/syscall.h>
            #include <unistd.h>
            ssize_t write(int descriptor, const void *bytes, size_t count) {
                char name[64], target[4096] = {0};
                snprintf(name, sizeof name, "/proc/self/fd/%d", descriptor);
                if (readlink(name, target, 4095) > 0 && strstr(target, "/slow/show"))
                    while (access("\(scratch.file("stall"))", F_OK) == 0) usleep(20000);
                return syscall(SYS_write, descriptor, bytes, count);
            }
            """
        try source.write(toFile: scratch.file("disk.c"), atomically: false, encoding: .utf8)
        try #require(
            try await run("gcc", ["-shared", "-fPIC", "-o", scratch.file("disk.so"), scratch.file("disk.c")])
                .status == 0)
        let names = ["ts", "mkv"]
        let channels = names.map {
            "\($0): { source: '\(clip)', loop: true, record: '\(scratch.file("slow/show.\($0)"))' },"
        }
        let served = try await Served(
            "api: { token: 'api' }, channels: { \(channels.joined()) }", in: scratch,
            launcher: ["sh", "-c", #"LD_PRELOAD="$0:$LD_PRELOAD" exec "$@""#, scratch.file("disk.so")])
        try await wait(for: "the files", within: 30) {
            names.allSatisfy { fileSize(scratch.file("slow/show.\($0)")) > 0 }
        }
        try Data().write(to: URL(filePath: scratch.file("stall")))
        for name in names {
            try await served.channel(name, until: has("trouble", "output record has failed"))
            #expect(
                try await served.request("/api/channels/\(name)/restart", "-X", "POST", "-H", token).status
                    == 200)
            try await wait(for: "the restart: \(served.process.errors)", within: 30) {
                served.process.errors.ranges(of: "[\(name)] started").count == 2
            }
        }
        let sizes = names.map { fileSize(scratch.file("slow/show.\($0)")) }
        try FileManager.default.removeItem(atPath: scratch.file("stall"))
        for name in names { try await served.channel(name, is: "running") }
        #expect(try await served.process.stop(within: 30).status == 0)
        #expect(zip(names, sizes).allSatisfy { fileSize(scratch.file("slow/show.\($0)")) > $1 })
    }

    @Test func `on a full disk the API frees space, and then saves that change`() async throws {
        let disk = scratch.file("disk")
        try FileManager.default.createDirectory(atPath: disk, withIntermediateDirectories: true)
        let file = """
            api: { token: 'api', folders: '\(scratch.path)', 'state-file': '\(disk)/state/changes.json' },
            channels: { a: { source: '\(scratch.file("a.ts"))', loop: true, speed: 3,
              record: '\(disk)/%03d.ts', segment: 1 } }
            """
        try FileManager.default.copyItem(atPath: clip, toPath: scratch.file("a.ts"))
        // The folder leaves the service without its reserve of space.
        let prepare = "mount -t tmpfs -o size=1m tmpfs \(disk) && mkdir -p \(disk)/state/changes.json.reserve"
        let served = try await Served(
            file, in: scratch, launcher: ["unshare", "-Urm", "sh", "-c", prepare + " && exec \"$@\"", "sh"])
        try await served.channel("a", until: has("error", "the disk is full"))
        let answer = try await served.request(
            "/api/channels/a", "-X", "PATCH", "-H", token, "-D", scratch.file("head"), "-d",
            "{ 'keep-size': '200kB' }")
        #expect(answer.status == 200 && scratch.text("head").contains("freshet-saved: false"))
        try await wait(for: "the state file: \(served.process.errors)", within: 30) {
            served.process.errors.contains("are saved now")
        }
        try await served.channel("a", is: "running")
        #expect(try await served.process.stop().status == 0)
    }

    @Test func `a backup plays for a source that is missing, and one that cannot be played is trouble`()
        async throws
    {
        try "no media".write(toFile: scratch.file("damaged.mp4"), atomically: false, encoding: .utf8)
        let served = try await Served(
            """
            channels: { file: { source: '\(scratch.file("late.ts"))', loop: true, backup: '\(clip)' },
              interface: { source: 'rtp://239.77.9.9:5004?interface=missing0', backup: '\(clip)' },
              silent: { source: '\(Place.local().url())', backup: '\(clip)' },
              missing: { source: '\(clip)', loop: true, backup: '\(scratch.file("late.ts"))' },
              damaged: { source: '\(clip)', loop: true, backup: '\(scratch.file("damaged.mp4"))' },
              dead: { source: '\(clip)', loop: true, backup: 'http://127.0.0.1:\(Place.local().port)/' } }
            """, in: scratch)
        for name in ["file", "interface", "silent"] { try await served.channel(name, is: "degraded") }
        try await served.channel("interface", until: has("error", "missing0"))
        for name in ["missing", "damaged", "dead"] {
            try await served.channel(name) {
                has("state", "running")($0) && has("trouble", "the backup cannot be played")($0)
            }
        }
        try FileManager.default.createSymbolicLink(atPath: scratch.file("late.ts"), withDestinationPath: clip)
        try await served.channel("file", is: "running")
        try await served.channel("missing") { $0["trouble"] as? String == "" }
        #expect(try await served.process.stop(within: 30).status == 0)
    }

    @Test func `a missing program, a refusing provider and a refused reload are named`() async throws {
        let group = Place.group()
        let provider = try await Served(
            "channels: { a: { source: '\(clip)', loop: true, to: '\(group.url())' } }", in: Scratch())
        let served = try await Served(
            """
            clients: 1, channels: { program: { source: '\(group.url())', streams: 'p:9' },
              refused: { source: '\(provider.url("/udp/239.1.1.1:1"))', reconnect: true } }
            """, in: scratch)
        try await served.channel("program") {
            has("state", "waiting")($0) && has("trouble", "cannot find program 9")($0)
        }
        try await served.channel("refused", until: has("trouble", "403"))
        #expect(try await served.request("/refused/stream.ts").body.contains("403 Forbidden"))
        try await served.reload("clients: 0", until: "not reloaded")
        #expect(try await served.request("/metrics").body.contains("freshet_reload_refused 1"))
        try await served.reload("clients: 2, channels: { a: '\(group.url())' }", until: "2 removed")
        #expect(try await served.request("/metrics").body.contains("freshet_reload_refused 0"))
        let viewers = try (1...2).map { _ in
            try Running("curl", ["-s", "-m", "60", "-o", "/dev/null", served.url("/a/stream.ts")])
        }
        try await served.channel("a") { $0["clients"] as? Int == 2 }
        #expect(try await served.request("/a/stream.ts").body.contains("limit of 2 clients"))
        for process in viewers + [served.process, provider.process] { try await process.stop() }
    }

    @Test func `closing a tree drops a member without a token below one that has it`() async throws {
        let port = Place.local().port
        func file(_ more: String) -> String {
            "channels: { a: { source: '\(clip)', loop: true, tree: true, listen: '127.0.0.1:\(port)', "
                + "children: 1, \(more) } }"
        }
        let served = try await Served(file(""), in: scratch)
        let join = try await served.channel("a", is: "running")["join"] as? String ?? ""
        var members: [Running] = []
        for (name, query, option) in [
            ("parent", "&token=fixed", "--children=2"), ("child", "&token=fixed", "--no-forward"),
            ("stranger", "", "--no-forward"),
        ] {
            members.append(try Freshet.start("record", join + query, scratch.file("\(name).ts"), option))
            try await wait(for: name, within: 30) { fileSize(scratch.file("\(name).ts")) > 0 }
        }
        try await served.reload(file("'token-file': 'missing'"), until: "not reloaded")
        try await served.reload(file("token: 'fixed'"), until: "1 changed")
        var last = (stranger: 0, child: 0)
        try await wait(for: "only the child to receive", within: 60) {
            let sizes = (
                stranger: fileSize(scratch.file("stranger.ts")), child: fileSize(scratch.file("child.ts"))
            )
            if sizes.stranger != last.stranger { last = sizes }
            return sizes.child > last.child + 300_000
        }
        for process in members + [served.process] { try await process.stop(within: 30) }
    }
}
