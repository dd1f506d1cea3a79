import FreshetCore
import FreshetOverlay
import Testing

@testable import FreshetSimulator

/// The sweep itself. The step `sweep` of scripts/test runs its seeds, in an optimised build.
struct SweepResultTests {
    @Test("A seed gives the same run, and a failure's command therefore repeats it")
    func repeats() throws {
        let text = #"{ duration: "5s", sweep: { viewers: 2, faults: 3 } }"#
        let scenario = try #require(try SweepScenario(text, name: "small", file: "small"))
        let results = [7, 7, 8].map { SweepResult(running: scenario, seed: $0) }
        #expect(results.allSatisfy { $0.violation == nil }, "\(results.map(\.story))")
        #expect(results[0].digest == results[1].digest && results[0].story == results[1].story)
        #expect(results[0].digest != results[2].digest)
    }

    @Test("The seeds that CI runs have every kind of fault and every feature")
    func variety() throws {
        let text = try #require(BuiltInScenarios.text(of: "fault-sweep"))
        let scenario = try #require(try SweepScenario(text, name: "", file: ""))
        let words = Set(
            (1...100).flatMap { seed in
                var random = PRNG(seed: UInt64(seed)).split(by: 6)
                return SweepPlan(scenario, random: &random).lines.flatMap {
                    $0.split(separator: " ").map(String.init)
                }
            })
        let features = [
            "group", "island", "sign", "tokens", "serve", "own-coordinator", "bridge", "stay", "heal",
            "from-start", "tcp;", "fec", "150",
        ]
        #expect(Set(features + SweepPlan.Fault.Kind.allCases.map(\.rawValue)).subtracting(words) == [])
        #expect(words.isSuperset(of: SweepSite.Kind.allCases.map(\.rawValue)))
    }

    @Test func `those seeds have every fault of a routed network`() {
        let words = Set(
            (1...100).flatMap { seed in
                var random = PRNG(seed: UInt64(seed)).split(by: 7).split(by: 0)
                return RoutedPlan(random: &random).lines.flatMap {
                    $0.split { " ;".contains($0) }.map(String.init)
                }
            })
        let features = ["ipv4", "ssm", "file", "fec", "slow-start", "path-change", "mtu"]
        #expect(words.isSuperset(of: features + RoutedPlan.ReturnPath.allCases.map(\.rawValue)))
    }

    @Test("Output out of order is found, and a viewer that was there from the start must count both ends")
    func record() {
        let options = SweepPlan.Viewer(
            joinsAt: .zero, isOnIsland: false, childCount: 0, stays: false, isBridge: false, serves: false)
        let record = ViewerRecord(host: 3, options: options, startedAt: .zero)
        record.admittedAt = .zero
        for number: Int64 in [110, 111, 115] { #expect(record.append(run: 0, number: number)) }
        let (second, end) = (Instant.zero + .seconds(1), Instant.zero + .seconds(9))
        var run = SourceRun(first: 100, beganAt: second, last: 135, endedAt: nil)
        #expect(record.expectedLoss([run], now: end, end: end) == 13...33)
        run.endedAt = end
        #expect(record.expectedLoss([run], now: end, end: end) == 33...33)
        #expect(!record.append(run: 0, number: 115))
    }
}
