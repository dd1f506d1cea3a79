import FreshetCore
import FreshetWire
import Testing

@testable import FreshetCoordinator

@Suite struct CoordinateSurveysTests {
    private func surveys(_ messages: [ControlMessage]) -> [SurveyMessage] {
        messages.compactMap {
            if case .survey(let survey) = $0 { return survey }
            return nil
        }
    }

    private func bench() -> CoordinatorBench {
        let bench = CoordinatorBench()
        _ = bench.join(.source)
        for index in 0..<20 {
            _ = bench.join {
                $0.coordinate = NetworkCoordinate(
                    x: Int32(index) * 1_000, y: -500, height: 900, errorPerMille: 40)
            }
        }
        return bench
    }

    private func report(_ bench: CoordinatorBench, _ connection: UInt32, error: Int32) {
        var message = ReportMessage()
        message.coordinate = NetworkCoordinate(x: 1, y: 1, height: 500, errorPerMille: error)
        bench.say(.report(message), connection)
    }

    @Test func whoReportsIsToldSomeToMeasureThePathTo() throws {
        let bench = bench()
        let viewer = bench.join()
        #expect(surveys(bench.take(viewer)).isEmpty, "first of all it needs a parent")
        report(bench, viewer, error: 1000)
        let survey = try #require(surveys(bench.take(viewer)).first)
        #expect(survey.landmarks.count >= 8)
        #expect(Set(survey.landmarks.map(\.address)).count == survey.landmarks.count)
        let own = PeerAddress(v4: 0x0A00_0000 | viewer, port: 5004)
        #expect(!survey.landmarks.contains { $0.address == own })
    }

    @Test func whoKnowsItsCoordinateIsLeftInPeace() {
        let bench = bench()
        let viewer = bench.join {
            $0.coordinate = NetworkCoordinate(x: 5, y: 5, height: 5, errorPerMille: 30)
        }
        #expect(surveys(bench.take(viewer)).isEmpty)
    }

    @Test func whoIsNotSureIsAskedAgainAfterSomeSeconds() {
        let bench = bench()
        let viewer = bench.join()
        report(bench, viewer, error: 400)
        _ = bench.take(viewer)
        bench.pass(.seconds(1))
        report(bench, viewer, error: 400)
        #expect(surveys(bench.take(viewer)).isEmpty)
        bench.pass(.seconds(3))
        report(bench, viewer, error: 400)
        #expect(surveys(bench.take(viewer)).count == 1)
        bench.pass(.seconds(4))
        report(bench, viewer, error: 20)
        #expect(surveys(bench.take(viewer)).isEmpty)
    }

    @Test func aloneWithTheSourceNobodyMeasures() {
        let bench = CoordinatorBench()
        _ = bench.join(.source)
        let viewer = bench.join()
        report(bench, viewer, error: 400)
        #expect(surveys(bench.take(viewer)).isEmpty)
    }

    @Test func `only entries survey, and only entries are landmarks`() {
        let bench = SiteBench(sourceSlots: 8)
        for index: UInt32 in 0..<30 {
            bench.join(office: 1 + index % 6) {
                $0.coordinate = NetworkCoordinate(x: 1, y: 1, height: 500, errorPerMille: 400)
            }
        }
        bench.report(1...30, times: 3)
        let sent = bench.sent.filter { !surveys([$0.message]).isEmpty }
        #expect(Set(sent.map(\.connection)) == Set(1...6))
        let outer = (0...6).map { bench.coordinator.tree.members[$0].endpoint.address }
        #expect(surveys(sent.map(\.message)).flatMap(\.landmarks).allSatisfy { outer.contains($0.address) })
    }
}
