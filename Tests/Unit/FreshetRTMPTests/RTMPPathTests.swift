import FreshetRTMP
import Testing

@Suite struct RTMPPathTests {
    @Test(arguments: [
        ("show", "KEY"), ("show/", "KEY"), ("", "show/KEY"), ("live", "show/KEY"), ("live/show", "KEY"),
        ("show/KEY", ""), ("show?a=b/c", "/KEY?d=e"),
    ])
    func `the name and the key may be split anywhere`(application: String, stream: String) {
        let path = RTMPPath(application, stream)
        #expect(path.name { $0 == "show" } == "show" && path.key == "KEY")
    }

    @Test func `a channel may be called live, and an unknown name hides what may be a key`() {
        #expect(RTMPPath("live", "KEY").name { $0 == "live" } == "live")
        #expect(RTMPPath("show/KEY", "KEY").name { $0 == "show" } == "show/***")
        #expect(RTMPPath("show", "").key.isEmpty)
    }
}
