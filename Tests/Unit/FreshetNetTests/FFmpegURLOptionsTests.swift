import FreshetCore
import FreshetNet
import Testing

struct FFmpegURLOptionsTests {
    private func refusal(_ url: String, hasGenericParser: Bool = false) -> StageError? {
        do throws(StageError) {
            try FFmpegURLOptions.check(url, hasGenericParser: hasGenericParser)
            return nil
        } catch { return error }
    }

    @Test(arguments: [
        "srt://h:9", "srt://:9?mode=listener&latency=200000&",
        "srt://[::1]:9?pbkeylen=32&passphrase=0123456789",
        "srt://h:9?streamid=#!::r=live/a,m=publish&passphrase=0123456789", "srt://h:9?streamid=a/b?secret=c",
        "srt://h:9?minversion=0x010300&tlpktdrop=false&maxbw=-1&pkt_size=1316&transtype=live",
        "rtmp://h/live/key?s_bl=1&s_sw=0&a=AbC",
        "rtmps://me:a=b@h/app?token=1/key?list=2&rtmp_token=3&timeouts=4",
        "http://h/a.ts?pasphrase=1", "a file.ts",
    ])
    func `what FFmpeg or the server reads is accepted`(url: String) {
        #expect(refusal(url) == nil && refusal(url, hasGenericParser: true) == nil)
    }

    @Test(arguments: [
        ("srt://h:9?Passphrase=hunter-hunter", "did you mean passphrase?"),
        ("SRT://h:9?pasphrase=hunter-hunter", "did you mean passphrase?"),
        ("srt://h:9?password=hunter-hunter", "did you mean passphrase?"),
        ("srt://h:9?streamid=#!::r=a&pasphrase=hunter-hunter", "did you mean passphrase?"),
        ("srt://h:9?colour=hunter", "no option 'colour'; there are: connect_timeout"),
        ("srt://h:9?listen=1", "did you mean mode=listener?"),
        ("srt://h:9?mode=listner", "did you mean listener?"),
        ("srt://h:9?mode=listener?passphrase=hunter-hunter", "mode must be"),
        ("srt://h:9?mode=listener&amp;passphrase=hunter-hunter", "&amp;"),
        ("srt://h:9?streamid=#!::r=a,passphrase=hunter-hunter", "separate options with &"),
        ("srt://h:9?passphrase=0123456789&hunter", "cannot contain &"),
        ("srt://h:9?passphrase=hunter", "10 to 80"), ("srt://h:9?passphrase=", "10 to 80"),
        ("srt://h:9?passphrase=" + String(repeating: "hunter", count: 14), "10 to 80"),
        ("srt://h:9?passphrase=hunter-one&passphrase=hunter-two", "twice"),
        ("srt://h:9?latency=200ms", "microseconds"), ("srt://h:9?pbkeylen=128", "16, 24, 32"),
        ("srt://h:9&pasphrase=hunter-hunter", "question mark"),
        ("srt://h:9/passphrase=hunter", "question mark"),
        ("srt://me:hunter@h:9", "no user"),
        ("rtmps://h/live/hunter?listen=1", "'listen' has no effect"),
        ("rtmp://h/live/hunter?a=1&rtmp_lve=live", "did you mean rtmp_live?"),
        ("rtmps://h/live/hunter?tls_verify=0", "--insecure"), ("rtmp://h/live/hunter live=1", "space"),
    ])
    func `what FFmpeg would skip is refused without showing a secret`(url: String, words: String) throws {
        for hasGenericParser in [false, true] {
            let error = try #require(refusal(url, hasGenericParser: hasGenericParser))
            #expect(error.kind == .usage && error.message.contains(words), "\(error.message)")
            #expect(!error.message.contains("hunter"))
        }
    }

    @Test(arguments: [
        "tsbpd=0", "srt_streamid=a", "tlpktdrop=true", "maxbw=2.5M", "iptos=0xB8", "pkt_size=ts_size",
    ])
    func `what only the generic parser reads needs that parser`(option: String) {
        #expect(refusal("srt://h:9?" + option) != nil)
        #expect(refusal("srt://h:9?" + option, hasGenericParser: true) == nil)
    }

    @Test func `a listener is known by its options, not by a word in its URL`() {
        for url in [
            "srt://:9?latency=1&mode=listener", "tcp://0.0.0.0:9?listen", "TLS://h:9?listen=1",
            "rtmp://h/a/b?listen=1", "rtmp://h/a/b?mode=listener",
        ] {
            #expect(URLParts.isListener(url), "\(url)")
        }
        for url in [
            "srt://h:9?streamid=#!::mode=listener", "srt://listen:9?listen_timeout=1", "tcp://h:9?listen=0",
            "http://h/listen?listen=1", "rtmp://h/a/mode=listener", "listen=1.ts",
        ] {
            #expect(!URLParts.isListener(url), "\(url)")
        }
    }
}
