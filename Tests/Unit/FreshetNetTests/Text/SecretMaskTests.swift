import Testing

@testable import FreshetNet

@Suite struct SecretMaskTests {
    @Test(arguments: [
        ("cannot open http://me:§@host:80/a@b.ts: refused", "p@ss"),
        ("rtsp://me@example.org:§@host/x", "a/b#c?d"),
        ("'HTTP://me:§@[::1]/x' is wrong", "it's two"), ("rist://me:§@host:5004", "word"),
        ("http://a:§@host", "1234"),
        ("cannot open srt://host:9?mode=caller&passphrase=§: timeout", "abc:def"),
        ("'freshet://host/show?token=§&source=§&pin=abc': no", "open sesame"),
        ("https://host/a.m3u8?X-Amz-Signature=§&api_key=§&sig=§&x=1 is empty", "a,b=c"),
        ("tree-send name=a token='§' pass=false token-file=t", "it\\'s open"),
        ("demux  options=passphrase=§,x=1", "a&b,c"),
        ("options='headers=§' ! stdout", "X-Id: 1"),
        ("command='curl -H \"Authorization: §' ! a", "Bearer x\\\""),
        ("{\"name\":\"token=§\",\"members\":1}", "x"), ("there is no --Token=§", "x"),
    ])
    func `a secret is masked by its position`(text: String, secret: String) {
        #expect(SecretMask().apply(to: text.replacing("§", with: secret)) == text.replacing("§", with: "***"))
    }

    @Test(arguments: [
        "rtp://232.1.1.1:5004?source=192.0.2.1", "udp://192.0.2.1:5000@232.1.1.1:5000", "udp://@:5000",
        "rtp://[2001:db8::1]@[ff3e::1]:5004", "http://host:8080/me@example.org", "rtp://a:1,rtp://b@c:2",
        "freshet://host:7400/show?pin=abc", "ask with ?token=…", "token=TOKEN", "'or token= in the URL'",
        "token=$token token='' token=", "é: '",
        "://:", "",
    ])
    func `other text stays`(text: String) { #expect(SecretMask().apply(to: text) == text) }

    @Test func `a secret of the command line is masked whole, and wherever it is quoted`() {
        var mask = SecretMask()
        mask.learn(arguments: [
            "--token", "sesame", "srt://h:9?passphrase=two words:", "http://me:p%41ss word@h/?key=1",
        ])
        #expect(mask.apply(to: "srt://h:9?passphrase=two words:: no") == "srt://h:9?passphrase=***: no")
        #expect(mask.apply(to: "http://me:p%41ss word@h/ or pAss word") == "http://me:***@h/ or ***")
        #expect(mask.apply(to: "not 'sesame', sesames or 1") == "not '***', sesames or 1")
    }

    @Test func `of thousands of secrets, the longest that fits is masked`() {
        var mask = SecretMask()
        for number in 0..<4000 { mask.learn(secret: "sesame-\(number)") }
        mask.learn(secret: "sesame-7 and more")
        #expect(mask.apply(to: "sesame-3999 sesame-4000 sesame-7 and more.") == "*** sesame-4000 ***.")
    }

    @Test func `control characters are escaped, and an exempt line keeps its token`() {
        #expect(SafeText.line("a\u{1B}[2J\r\n\u{9B}\u{202E}é") == "a\\u001B[2J\\u000D\\u000A\\u009B\\u202Eé")
        #expect(SafeText.lines("a\r\nb\n") == "a\\u000D\nb\n")
        let line = "join with freshet://h/a?token=exempted"
        #expect(SafeText.line("x: " + SafeText.exempt(line)) == "x: " + line)
        #expect(SafeText.line("'freshet://h/a?token=exempted': no") == "'freshet://h/a?token=***': no")
    }
}
