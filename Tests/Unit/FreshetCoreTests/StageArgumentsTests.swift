import FreshetCore
import Testing

@Suite struct StageArgumentsTests {
    private let descriptor = StageDescriptor(
        name: "stage", summary: "", takes: .none, gives: .none,
        parameters: [
            StageParameter(list: "input", default: "", ""), StageParameter(list: "more", default: "x", ""),
            StageParameter("token", .text, default: "", ""),
        ], example: "")

    @Test func `a list keeps its values whole and in order`() throws {
        let arguments = try StageArguments(descriptor: descriptor, texts: [("input", "a,b"), ("input", "c")])
        #expect(arguments.list("input") == ["a,b", "c"] && arguments.text("input") == "a,b")
        #expect(arguments.list("more") == ["x"])
        #expect(try StageArguments(descriptor: descriptor, texts: []).list("input").isEmpty)
    }

    @Test func `an empty value differs from one left out, and from a default`() throws {
        let arguments = try StageArguments(descriptor: descriptor, texts: [("token", "")])
        #expect(arguments.isGiven("token") && !arguments.isGiven("input") && !arguments.isGiven("more"))
    }
}
