import FreshetOverlay
import Testing

@Suite struct CacheInterfacesTests {
    @Test func `an epoch that another replaces is interrupted, and one that ends is not`() {
        var state = CacheState()
        for epoch in [2, nil, 4, 4] as [UInt32?] { state.live = epoch }
        #expect(state.interrupted == [])
        for epoch in [6, 8] as [UInt32] { state.live = epoch }
        #expect(state.interrupted == [4, 6])
    }
}
