import FreshetCore
import FreshetEngine
import Foundation
import TestSupport
import Testing

@testable import FreshetService

@Suite struct ImportedChannelsTests {
    private let scratch: Scratch

    init() throws { scratch = try Scratch() }

    private func load(_ list: Data, _ members: String = "import: 'tv.m3u'") throws -> ServiceConfiguration {
        try list.write(to: URL(filePath: scratch.file("tv.m3u")))
        return try ServiceConfiguration(path: scratch.file("s.json5")) { _ in "{ \(members) }" }
    }

    private func load(_ list: String, _ members: String = "import: 'tv.m3u'") throws -> ImportedChannels {
        try load(Data(list.utf8), members).imports
    }

    private func notices(_ imports: ImportedChannels) -> [String] {
        imports.notices.map { String($0.trimmingPrefix(scratch.file("tv.m3u:"))) }
    }

    @Test(arguments: [String.Encoding.utf8, .utf16, .isoLatin1], ["\n", "\r\n", "\r"])
    func `a list is read however it was saved`(encoding: String.Encoding, end: String) throws {
        let lines = [
            (encoding == .utf8 ? "\u{FEFF}" : "") + "#EXTM3U x-tvg-url=\"http://guide.test/g.xml\"", "",
            "#EXTINF:-1 tvg-id=\"t.fr\" TVG-CHNO=5 tvg-logo=\"http://logo.test/a,b.png\" "
                + "group-title=\"Info, FR\", Télé 5, HD ",
            "#EXTVLCOPT:http-user-agent=Box/1.0 (a&b)", "HTTP://tv.test/a b.ts|Referer=http://r.test/",
            "#EXTINF:0,tvg-name='Two',Deux+1", "#EXTGRP:Sport", "#EXTVLCOPT:program=2",
            " udp://@239.1.1.1:1234 ",
            "rtp://@239.1.1.2:5004", "#EXTINF:-1,Last",
        ]
        let imports = try load(try #require(lines.joined(separator: end).data(using: encoding))).imports
        #expect(imports.channels.map(\.name) == ["tele-5-hd", "deux-plus-1", "239-1-1-2-5004"])
        #expect(
            imports.channels.prefix(2).map(\.playlistLine) == [
                "#EXTINF:-1 tvg-id=\"t.fr\" tvg-logo=\"http://logo.test/a,b.png\" tvg-chno=\"5\" "
                    + "group-title=\"Info, FR\",Télé 5, HD\n",
                "#EXTINF:-1 tvg-id=\"deux-plus-1\" tvg-name=\"Two\" group-title=\"Sport\",Deux+1\n",
            ])
        #expect(
            imports.channels[0].source
                == "http://tv.test/a%20b.ts|User-Agent=Box/1.0%20(a%26b)&Referer=http://r.test/")
        #expect(try imports.channels[1].definition().stagesText.contains("program streams=p:2"))
        #expect(
            imports.guides == ["http://guide.test/g.xml"]
                && notices(imports).last == "11: skipped: no URL follows it")
        #expect(imports.notices.count == (encoding == .isoLatin1 ? 2 : 1))
    }

    @Test func `names are unique and valid, and depend on neither the URLs nor the other titles`() throws {
        let titles = [
            "News", "News", "News 2", "NEWS", "API", "Первый HD", "Второй HD", "中文", "...",
            String(repeating: "a", count: 99),
        ]
        func channels(_ titles: [String], host: String) throws -> [ImportedChannel] {
            try load(titles.map { "#EXTINF:-1,\($0)\nhttp://\(host)/1.ts\n" }.joined()).channels
        }
        let names = try channels(titles, host: "a.test").map { try $0.definition().name }
        #expect(Set(names).count == titles.count)
        #expect(
            names[..<3] == ["news", "news_2", "news-2"] && names[4] == "api_2" && names[5] == "hd-9635452")
        #expect(
            try channels(["Other"] + titles[4...].reversed(), host: "b.test").map(\.name)[1...]
                == names[4...].reversed()[...])
    }

    @Test func `a User-Agent for all entries keeps those that are files or groups`() throws {
        try Data().write(to: URL(filePath: scratch.file("b.ts")))
        let list = "#EXTM3U\nhttp://127.0.0.1/a.ts\nb.ts\nudp://239.77.1.1:5004\n"
        let imports = try load(list, "import: { file: 'tv.m3u', 'user-agent': 'Box/1' }")
        #expect(imports.channels.count == 3)
        #expect(
            notices(imports).map { $0.hasPrefix("3: user-agent is not applied") && !$0.contains("import:") }
                == [true])
    }

    @Test func `an entry that does more than name a source is skipped, with its line`() throws {
        try FileManager.default.createSymbolicLink(
            atPath: scratch.file("link.ts"), withDestinationPath: TestMedia.clip("clip.ts"))
        try Data([1]).write(to: URL(filePath: scratch.file("own.ts")))
        let bad = [
            TestMedia.clip("clip.ts"), "file://" + TestMedia.clip("clip.ts"), "link.ts", "../own.ts",
            "/dev/zero", "-",
            "concat:own.ts|own.ts", "async:http://tv.test/hunter22", "freshet://tv.test/a", "<html>",
            "srt://0.0.0.0:9000?mode=listener", "udp://239.1.1.1:99999", "udp://239.1.1.1:1?to=hunter22",
            "http://tv.test/hunter22|User-Agent=a%0Ab", "http:///hunter22",
            "srt://tv.test:1?pasphrase=hunter22",
        ]
        let title = "a\", hook: \"b $to ! c\u{1B}"
        let imports = try load(
            bad.joined(separator: "\n") + "\n#EXTINF:-1 hook=\"x\" group-title='\"g\"',\(title)\nown.ts")
        #expect(notices(imports).map { $0.prefix { $0 != " " } } == bad.indices.map { "\($0 + 1):" })
        #expect(!imports.notices.joined().contains("hunter22"))
        let channel = try #require(imports.channels.first).definition()
        #expect(imports.channels.count == 1 && channel.hook == nil && channel.title == title.dropLast())
        #expect(imports.channels[0].playlistLine.contains(" group-title=\"'g'\","))
    }

    @Test func `credentials stay out of titles, logos and guides`() throws {
        let read = try load(
            Data(
                """
                #EXTM3U url-tvg="http://tv.test/xmltv.php?u=bob&p=hunter2"
                #EXTINF:-1 tvg-logo="http://img.test/logos/bob/hunter2/1.png",http://tv.test/bob/hunter2/1.ts
                http://tv.test/bob/hunter2/1.ts
                #EXTINF:-1 tvg-logo="http://logo.test/2.png?token=hunter2",
                http://bob:hunter2@tv.test/hunter2
                """.utf8))
        let shown =
            read.imports.channels.map { $0.name + $0.playlistLine } + read.imports.guides + read.warnings
        #expect(read.imports.channels.count == 2 && read.imports.notices.count == 3)
        #expect(!(shown.joined() + read.diagram).contains("hunter"))
    }

    @Test func `a setting applies to the entries that can use it, and the file's own channel wins`() throws {
        let imports = try load(
            "#EXTINF:-1,A\nhttp://tv.test/a\n#EXTINF:-1,B\nrtp://@239.1.1.1:5004\n#EXTINF:-1,C\nhttp://tv.test/c",
            "import: [{ file: 'tv.m3u', 'user-agent': 'Box', latency: 321, group: 'All' }], channels: { c: 'c.ts' }"
        )
        let stages = try imports.channels.map { try $0.definition().stagesText }
        #expect(
            stages.count == 2 && stages[0].contains("user-agent=Box") && stages[1].contains("latency=321"))
        #expect(imports.channels.allSatisfy { $0.labels["group"] == "All" })
        #expect(notices(imports).last == "6: skipped: the service file has a channel c")
    }

    @Test(arguments: [
        ("{ file: 'tv.m3u', latncy: 1 }", "import has no setting 'latncy'; did you mean latency?"),
        ("{ file: 'tv.m3u', latency: 'soon' }", "latency must be a time"),
        ("{ file: 'tv.m3u', record: 'a.ts' }", "record cannot be set for all entries"),
        ("{ file: 'tv.m3u', 'on-demand': false }", "run on demand"), ("{}", "import needs file"),
        ("'none.m3u'", "No such file"), ("'.'", "not a regular file"),
        ("'http://tv.test/'", "download the list"),
    ])
    func `a mistake in the service file refuses it`(value: String, hint: String) {
        let error = #expect(throws: PipelineError.self) {
            try load("udp://@239.1.1.1:1234", "import: \(value)")
        }
        #expect(
            error?.message.contains(hint) == true && error?.location?.file == scratch.file("s.json5"),
            "\(error as Any)")
    }

    @Test func `a long list needs one full check for each kind of source, and has a limit`() throws {
        let entries = (0..<2000).map {
            "#EXTINF:-1,Same\n" + ($0 % 2 == 0 ? "http://tv.test/\($0)" : "udp://@239.1.1.1:\($0)")
        }
        let imports = try load(entries.joined(separator: "\n"))
        #expect(imports.channels.count == 2000 && imports.samples.count == 2 && imports["same_2000"] != nil)
        let error = #expect(throws: PipelineError.self) {
            try load(String(repeating: "#EXTINF\n", count: 100_010))
        }
        #expect(error?.message.hasSuffix("has more than 100000 entries, which is the limit") == true)
    }

    @Test func `a pipeline file keeps its parameter called group`() throws {
        let pipeline =
            "{ parameters: { group: {} }, stages: 'multicast-receive group=$group ! depacketize ! channel-serve' }"
        let read = try ServiceConfiguration(path: "s") {
            $0 == "p"
                ? pipeline : "{ channels: { a: { pipeline: 'p', group: '239.1.1.1:5004', number: 7 } } }"
        }
        #expect(
            read.channels[0].plan.labels.line(name: "a", title: "A")
                == "#EXTINF:-1 tvg-id=\"a\" tvg-chno=\"7\",A\n")
    }

    @Test(arguments: ["\n<html>\nhttp://tv.test/help\n</html>", "{\"error\": 403}", "Access denied\n", " \n"])
    func `an error page is no list`(page: String) throws {
        #expect(throws: PipelineError.self) { try load(page) }
    }

    @Test func `entries with alike titles keep their names when they change places`() throws {
        func names(_ entries: [(group: String, path: String)]) throws -> [String] {
            var imports = try load(
                entries.map { "#EXTINF:-1 group-title=\"\($0)\",News\nhttp://tv.test/\($1)\n" }.joined())
            imports.keepNames(ofStateFile: scratch.file("state"))
            #expect(
                imports.saveNames() == nil
                    && imports.channels.allSatisfy { imports[$0.name]?.source == $0.source })
            return imports.channels.map(\.name)
        }
        let before = try names([("UK", "1?t=a"), ("UK", "2?t=a"), ("US", "3")])
        let after = try names([("FR", "4"), ("US", "moved"), ("UK", "2?t=b"), ("UK", "1?t=b")])
        #expect(
            before.prefix(2) == ["news", "news_2"] && after.dropFirst().reversed() == before
                && Set(after).count == 4)
    }

    @Test(arguments: [
        ("rtp://239.1.1.1:5004?fcc=10.0.0.1:8027&interface=lo$HD", "rtp://239.1.1.1:5004?interface=lo"),
        ("rtp://239.1.1.1:5004/?fcc=10.0.0.1:8027&fcc-type=huawei", "rtp://239.1.1.1:5004/"),
        ("IGMP://239.1.1.1:5004$高清, 1", "udp://239.1.1.1:5004"),
        ("http://tv.test/a.m3u8$Line1", "http://tv.test/a.m3u8"),
        ("http://tv.test/7?k=1$线路", "http://tv.test/7?k=1"),
        ("http://tv.test/a|Referer='r?a=1&b=2'&X-A=Z$高清", "http://tv.test/a|Referer=r?a=1%26b=2&X-A=Z"),
        ("http://tv.test/7?k=a$b", "http://tv.test/7?k=a$b"),
        ("http://tv.test/a$é.ts", "http://tv.test/a$é.ts"),
        ("#EXTVLCOPT:http-origin='http://o.test'\nhttp://tv.test/a", "http://tv.test/a|Origin=http://o.test"),
        (
            "http://tv.test/a|User-Agent=\"A &B\"&Cookie=a=\"1\"",
            "http://tv.test/a|User-Agent=A%20%26B&Cookie=a=%221%22"
        ),
        (
            "#EXTHTTP:{\"token\":\"t\",\"cookie\":\"c=1\"}\nhttp://tv.test/a",
            "http://tv.test/a|cookie=c=1&token=t"
        ),
        ("#EXTHTTP:{\"token\":\"t\"}\nhttp://tv.test/a", "http://tv.test/a|Accept=*/*&token=t"),
        (
            "#EXTVLCOPT:http-referrer=a\n#EXTHTTP:{\"referrer\":\"b\"}\nhttp://tv.test/a",
            "http://tv.test/a|Referer=b"
        ),
    ])
    func `an entry is read as providers write it`(entry: String, source: String) throws {
        #expect(try load("#EXTM3U\n#EXTINF:-1,One\n\(entry)\n").channels.map(\.source) == [source])
    }

    @Test func `what is guessed or not used is said once`() throws {
        let entry = "#EXTINF:-1,Kids’ – 5 €\n#EXTHTTP:cookie\nrtp://239.1.1.1:5004?fcc=10.0.0.1:1\n"
        let imports = try load(try #require((entry + entry).data(using: .windowsCP1252))).imports
        #expect(imports.channels.map(\.title) == ["Kids’ – 5 €", "Kids’ – 5 €"])
        #expect(
            notices(imports).map { $0.prefix(18) } == [
                "1: it is not UTF-8", "3: #EXTHTTP is not", "3: fcc= is not use",
            ])
    }
}
