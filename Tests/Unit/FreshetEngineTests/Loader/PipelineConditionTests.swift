import FreshetCore
import FreshetEngine
import Testing

@Suite struct PipelineConditionTests {
    private static let parameters = """
        text: { default: '' }, wait: { kind: 'duration', default: '1s' }, on: { kind: 'flag', default: false },
        to: { list: true, kind: 'location', default: '' }
        """

    /// The resolved stages of a file, as text.
    private func resolve(
        _ stages: String, _ given: [(name: String, text: String)] = [], parameters: String = parameters
    ) -> String {
        func text(_ line: [StageNode]) -> String {
            line.map { node in
                node.name + node.arguments.map { " \($0.name)=\($0.text)" }.joined()
                    + node.branches.map { " [ \(text($0)) ]" }.joined()
            }.joined(separator: " ! ")
        }
        do {
            let file = try PipelineFile.read(
                "{ stages: [\(stages)], parameters: { \(parameters) } }", name: "p", file: "p")
            return text(try PipelineParameters(of: file, given: given).resolvedStages())
        } catch { return error.message }
    }

    @Test(arguments: [
        ("{ text: 'given' }", "text", "a", true), ("{ text: 'given' }", "text", "", false),
        ("{ text: 'absent' }", "wait", "1", true), ("{ wait: 'given' }", "text", "a", false),
        ("{ on: 'given' }", "on", "no", false), ("{ on: true }", "on", "yes", true),
        ("{ wait: '1000ms' }", "text", "a", true), ("{ text: ['a', 'b'] }", "text", "b", true),
        ("{ text: '*' }", "text", "a", false), ("{ text: 'a' }", "text", "*", false),
        ("{ text: { is: 'given' } }", "text", "a", false), ("{ text: { not: 'a' } }", "wait", "1", false),
        ("{ text: { scheme: 'rtp' } }", "text", "RtP://x", true),
        ("{ text: { scheme: 'rtp' } }", "text", "my rtp://x", false),
        ("{ text: { form: 'address' } }", "text", ":8080", true),
        ("{ text: { form: 'multicast' } }", "text", "rtp://@[ff15::7]:5004", true),
        ("{ text: { form: 'multicast' } }", "text", "rtp://127.0.0.1:5004", false),
        ("{ anyOf: ['on', 'text'] }", "text", "a", true), ("{ on: true, text: 'a' }", "text", "a", false),
        ("{ not: { text: 'a' } }", "text", "b", true),
    ])
    func `a condition looks at whole values`(condition: String, name: String, value: String, holds: Bool) {
        #expect(
            resolve("'a', { when: \(condition), stage: 'b' }", [(name, value)]) == (holds ? "a ! b" : "a"))
    }

    @Test func `a condition narrows a list, each repeats stages, and only the last stage gets atEnd`() {
        let stages = """
            { when: { to: { scheme: 'x' } }, each: 'to', stages: { stage: 'x', to: '$to', atEnd: { last: 1 } } },
            { when: { to: { scheme: 'y' } }, stages: 'y to=$to' }
            """
        let trees = [("to", "x://1"), ("to", "X://2")]
        #expect(resolve(stages, trees) == "x to=x://1 ! x to=x://2 last=1")
        #expect(
            resolve(stages, [("to", "y://3")] + trees + [("to", "y://4")])
                == "x to=x://1 ! x to=x://2 ! y to=y://3,y://4")
    }

    @Test func `outputs get a tee only when there are several`() {
        let stages =
            "'a', { queue: 9, outputs: [{ when: 'on', stages: 'b' }, { each: 'to', stages: 'c to=$to' }] }"
        #expect(resolve(stages, [("on", "true")]) == "a ! b")
        #expect(resolve(stages, [("to", "1"), ("to", "2")]) == "a ! tee queue=9 [ c to=1 ] [ c to=2 ]")
    }

    @Test func `rules are told in the words of the command line`() {
        let parameters = """
            a: { default: '', needs: 'b', neutral: 'off' }, b: { default: '', allowEmpty: false },
            c: { default: '', excludes: { b: { scheme: ['rtp', 'udp'] } } }
            """
        func outcome(_ given: (name: String, text: String)...) -> String {
            resolve("'x'", given, parameters: parameters)
        }
        #expect(outcome(("a", "1")) == "p: --a needs --b")
        #expect(outcome(("a", "off")) == "x" && outcome(("a", "1"), ("b", "2")) == "x")
        #expect(outcome(("b", "")).hasPrefix("p: --b is empty"))
        #expect(
            outcome(("c", "1"), ("b", "udp://h"))
                == "p: --c cannot be used with an rtp:// or udp:// URL as --b")
    }

    @Test func `a wrong condition is refused when the file is read`() {
        #expect(
            resolve("{ when: { txet: 'a' }, stage: 'b' }")
                == "the pipeline has no parameter 'txet'; did you mean text?"
        )
        #expect(resolve("{ when: { wait: 'soon' }, stage: 'b' }").contains("not 'soon'"))
        #expect(resolve("{ when: { text: { like: 'a' } }, stage: 'b' }").contains("not 'like'"))
    }

    @Test func `a stage's own parameters may have the names of the keywords`() {
        #expect(
            resolve("{ stage: 'a', when: 'now', each: 2, stages: 3, to: ['x|y', 'z'] }")
                == "a when=now each=2 stages=3 to=x|y,z")
    }
}
