import Testing

@testable import FreshetEngine

@Suite struct SRTStreamIDTests {
    @Test(arguments: [
        "publish:show:k-1", " publish:show:k-1\n", "publish%3Ashow%3Ak-1", "publish:/show:k-1",
        "#!::r=show,m=publish,s=k-1", "#!::s=k-1,m=publish,r=show", "#!::r=show, m=publish, s=k-1,",
        "%23!::r=show,m=publish,s=k-1", "%23%21%3A%3Ar%3Dshow%2Cm%3Dpublish%2Cs%3Dk-1",
        "#!::u=admin,h=tv.example,t=stream,r=show,m=publish,s=k-1",
        "#!::bmd_uuid=0a1b,bmd_name=Studio, left,r=show,m=publish,s=k-1",
    ])
    func `a publisher names a channel and a key`(text: String) throws {
        #expect(try SRTStreamID.parse(text) == SRTStreamID(mode: .publish, channel: "show", secret: "k-1"))
    }

    @Test(arguments: [
        ("read:show", ""), ("read:show:", ""), ("read:show:t0", "t0"), ("#!::r=show", ""),
        ("#!::r=show,m=request,s=t0", "t0"), ("%23!::u=ann,r=show", ""),
    ])
    func `a reader may give a token`(text: String, token: String) throws {
        #expect(try SRTStreamID.parse(text) == SRTStreamID(mode: .read, channel: "show", secret: token))
    }

    @Test(arguments: ["publish:show:a:b+c==", "publish:show:a:b c==", "#!::r=show,m=publish,s=a:b%2Bc=="])
    func `a key keeps its punctuation`(text: String) throws {
        #expect(try SRTStreamID.parse(text).secret == "a:b+c==")
    }

    @Test(arguments: [
        ("", SRTStreamID.Problem.missing), (" ", .missing), ("show", .malformed), ("publish", .malformed),
        ("read:", .malformed), ("play:show", .malformed), ("publish::key", .malformed), ("#!::", .malformed),
        ("#!::m=publish,s=key", .malformed), ("#!::r=a,r=b", .malformed), ("#!:{r=show}", .malformed),
        ("%", .malformed), ("#!::r=show,m=bidirectional", .unsupportedMode),
        ("#!::r=show,t=file", .unsupportedType),
    ])
    func `other forms are refused`(text: String, problem: SRTStreamID.Problem) {
        #expect(throws: problem) { try SRTStreamID.parse(text) }
    }
}
