import FreshetCore
import FreshetEngine
import Testing

/// The sizes are such that work that grows with the square of the text would not end within the time limit.
@Suite(.timeLimit(.minutes(3))) struct PipelineLimitsTests {
    private func check(_ text: String) -> String {
        do {
            return "\(try Pipeline(try PipelineFile.read(text, name: "p", file: "p")).stages.count) stages"
        } catch { return "\(error)" }
    }

    private func line(of count: Int, _ entry: String) -> String {
        "{stages:['demux input=a ! packetize'," + String(repeating: entry, count: count) + "'udp-send to=x']}"
    }

    @Test func `a pipeline has at most so many stages`() {
        #expect(check(line(of: 9_997, "{stage:'stats'},")) == "10000 stages")
        #expect(check(line(of: 9_998, "{stage:'stats'},")).contains("more than 10000 stages"))
    }

    @Test func `the end of a long line has its column`() {
        let text = "{stages:['" + String(repeating: "stats ! ", count: 50_000) + "!']}"
        #expect(check(text) == "p:1:400011: a stage's name is missing before '!'")
    }

    @Test func `many parameters are read`() {
        let parameters = (0..<30_000).map { "p\($0):{default:'a'}," }.joined()
        #expect(check("{parameters:{\(parameters)},stages:'demux input=$p29999 ! stdout'}") == "2 stages")
    }

    @Test func `a text over the limit is refused unread`() {
        #expect(
            check(String(repeating: "[", count: PipelineLimits.byteCount + 1)).contains("larger than 4 MiB"))
    }

    @Test func `a short text cannot fill the memory by naming a long value often`() {
        let value = String(repeating: "a", count: 100_000)
        let uses = String(repeating: "$a", count: 100_000)
        #expect(
            check("{parameters:{a:{default:'\(value)'}},stages:'demux input=\(uses)'}").contains("the limit"))
    }
}
