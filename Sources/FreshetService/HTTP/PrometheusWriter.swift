import FreshetCore
import FreshetNet
import Glibc

/// Writes metrics in Prometheus's text format, version 0.0.4.
/// The samples of a metric follow its ``begin(_:_:labels:help:)``.
package struct PrometheusWriter {
    /// The type of a metric.
    package enum Kind: String { case counter, gauge }

    /// The declaration of a metric.
    struct Metric {
        var name: String
        var kind: Kind
        var labels: [String]
        var help: String
    }

    /// The text so far.
    package private(set) var text = ""
    /// The metrics that have been begun. The manual's list of metrics is generated from these.
    private(set) var metrics: [Metric] = []

    /// A writer that has written nothing.
    package init() {}

    /// Begins the metric `name`.
    package mutating func begin(_ name: String, _ kind: Kind, labels: [String] = [], help: String) {
        metrics.append(Metric(name: name, kind: kind, labels: labels, help: help))
        text += "# HELP \(name) \(help)\n# TYPE \(name) \(kind.rawValue)\n"
    }

    /// Adds a sample, with a value for each label of its metric. These may be any text.
    package mutating func add(_ value: some Numeric & LosslessStringConvertible, _ labelValues: [String] = [])
    {
        guard let metric = metrics.last, metric.labels.count == labelValues.count else {
            preconditionFailure("a sample must have the labels of its metric")
        }
        let pairs = zip(metric.labels, labelValues).map { "\($0)=\"\(PrometheusWriter.escaped($1))\"" }
        let labels = pairs.isEmpty ? "" : "{" + pairs.joined(separator: ",") + "}"
        text += "\(metric.name)\(labels) \(value.description)\n"
    }

    private static func escaped(_ value: String) -> String {
        var escaped = ""
        for scalar in value.unicodeScalars {
            if scalar == "\\" || scalar == "\"" || scalar == "\n" { escaped += "\\" }
            escaped.unicodeScalars.append(scalar == "\n" ? "n" : scalar)
        }
        return escaped
    }

    /// Writes the metrics that Prometheus's client libraries have for a process.
    mutating func writeProcess(startedAt start: WallTime) {
        begin("process_cpu_seconds_total", .counter, help: "User and system CPU time.")
        add(Double(MonotonicClock.processTime.count) / 1e9)
        begin("process_start_time_seconds", .gauge, help: "Start time since the Unix epoch.")
        add(start.nanoseconds / 1_000_000_000)
        let descriptor = open("/proc/self/statm", O_RDONLY | O_CLOEXEC)
        guard descriptor >= 0 else { return }
        defer { close(descriptor) }
        var buffer = [UInt8](repeating: 0, count: 128)
        let count = max(0, read(descriptor, &buffer, buffer.count))
        let fields = String(decoding: buffer[..<count], as: UTF8.self).split(separator: " ")
        guard let pages = fields.dropFirst().first.flatMap({ Int($0) }) else { return }
        begin("process_resident_memory_bytes", .gauge, help: "Resident memory.")
        add(pages * Int(getpagesize()))
    }
}
