import FreshetService
import Testing

@Suite struct PrometheusWriterTests {
    @Test func `any text stays inside its label`() {
        var writer = PrometheusWriter()
        writer.begin("a_total", .counter, labels: ["name", "b"], help: "A.")
        writer.add(3, ["x\"} 1\r\n\\", "é"])
        #expect(
            writer.text
                == "# HELP a_total A.\n# TYPE a_total counter\na_total{name=\"x\\\"} 1\r\\n\\\\\",b=\"é\"} 3\n"
        )
    }
}
