import FreshetCore
import Testing

@testable import FreshetEngine

@Suite struct StageRegistryTests {
    @Test func `two linked stages with one name are refused`() throws {
        let builtIn = StageRegistry().kinds
        try StageRegistry().checkNames()
        try StageRegistry(linked: builtIn + [StageKind(CountingSource.self)]).checkNames()
        let error = #expect(throws: PipelineError.self) {
            try StageRegistry(linked: [StageKind(TeeStage.self)] + builtIn).checkNames()
        }
        #expect(error?.message == "this program was built with two stages called 'tee'; rename your own")
    }

    @Test func `a stage that is added replaces the linked one of its name`() throws {
        var registry = StageRegistry()
        let count = registry.kinds.count
        registry.add(StageKind(TeeStage.self))
        try registry.checkNames()
        #expect(registry.kinds.count == count)
    }
}
