import Foundation
import FreshetNet
import TestSupport
import Testing

@testable import FreshetService

@Suite struct GroupSetTests {
    @Test func `each medium of an SDP file has the session's group or its own`() throws {
        let scratch = try Scratch()
        let lines = [
            "v=0", "c=IN IP4 239.77.1.1/16", "m=video 5004/2 RTP/AVP 96", "m=audio 5008 RTP/AVP 97",
            "c=IN IP6 ff15::7",
            "m=audio 5010 RTP/AVP 97", "c=IN IP4 192.0.2.1",
        ]
        try lines.joined(separator: "\r\n").write(
            toFile: scratch.file("a.sdp"), atomically: true, encoding: .utf8)
        let groups = GroupSet.groups(inSDPFile: scratch.file("a.sdp")).map { "\($0)" }
        #expect(groups == ["239.77.1.1:5004", "[ff15::7]:5008"])
        #expect(GroupSet.groups(inSDPFile: scratch.path).isEmpty)
    }
}
