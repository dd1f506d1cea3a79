import FreshetCore
import FreshetWire
import Testing

@testable import FreshetOverlay

@Suite struct TreeNodeStateTests: PartSuite {
    @Test func `no link is opened beyond the limit`() {
        var state = state()
        state.configuration.linkLimit = 2
        let links = [2, 3, 4, 2].map { state.openLink(to: Self.address($0), member: MemberID($0)) }
        #expect(links == [0, 1, nil, 0])
    }

    @Test func `the fields that packets use are prefetched`() {
        var state = state()
        let start = withUnsafeMutablePointer(to: &state) { Int(bitPattern: $0) }
        let end = withUnsafeMutablePointer(to: &state.tally.duplicateCount) { Int(bitPattern: $0 + 1) }
        #expect(end - start == TreeNode.packetPathByteCount)
    }
}
