import Common
import LogStore

/// Writes measurements in Prometheus's text exposition format, version 0.0.4.
///
/// ```swift
/// var metrics = MetricsWriter()
/// metrics.gauge("kingbus_commit_index", "Index of the last committed entry.", 42)
/// metrics.counter("kingbus_sent_bytes_total", "Bytes sent to replicas.", labels: ["replica": "7"], 1024)
/// ```
///
/// The format requires all samples of one name together, under one `HELP` and `TYPE`. Callers may write them in any order: the writer groups
/// them by name, in the order in which the names first came.
package struct MetricsWriter {
    static let contentType = "text/plain; version=0.0.4; charset=utf-8"

    private struct Family {
        let kind: String
        var text: String
    }

    /// The labels `cluster` and `kingbus_cluster` of all later samples; empty for none. Prometheus renames the first if a target has it, too.
    package var cluster: String = ""

    private var families: [Family] = []
    private var positions: [String: Int] = [:]

    /// Everything that was written so far.
    var text: String { families.reduce(into: "") { $0 += $1.text } }

    /// A value that only grows while the process lives; its name ends in `_total`.
    package mutating func counter(_ name: String, _ help: String, labels: KeyValuePairs<String, String> = [:], _ value: some BinaryInteger)
    {
        add("counter", name, help, labels, String(value))
    }

    package mutating func counter(_ name: String, _ help: String, labels: KeyValuePairs<String, String> = [:], _ value: Double) {
        add("counter", name, help, labels, Self.number(value))
    }

    /// A value that goes up and down.
    package mutating func gauge(_ name: String, _ help: String, labels: KeyValuePairs<String, String> = [:], _ value: some BinaryInteger) {
        add("gauge", name, help, labels, String(value))
    }

    package mutating func gauge(_ name: String, _ help: String, labels: KeyValuePairs<String, String> = [:], _ value: Double) {
        add("gauge", name, help, labels, Self.number(value))
    }

    /// Durations, in ranges. The name ends in `_seconds`.
    package mutating func histogram(_ name: String, _ help: String, _ durations: DurationCounts) {
        // Read once, so that all samples agree.
        let ranges = durations.ranges
        var count: UInt64 = 0
        for (range, bound) in zip(ranges, DurationCounts.bounds) {
            count += range
            add("histogram", name, help, ["le": Self.number(Double(bound) / 1e6)], String(count), ending: "_bucket")
        }
        count += ranges.last ?? 0
        add("histogram", name, help, ["le": "+Inf"], String(count), ending: "_bucket")
        add("histogram", name, help, [:], Self.number(Double(durations.totalNanoseconds) / 1e9), ending: "_sum")
        add("histogram", name, help, [:], String(count), ending: "_count")
    }

    /// - Parameter ending: follows the name in the sample only.
    private mutating func add(
        _ kind: String, _ name: String, _ help: String, _ labels: KeyValuePairs<String, String>, _ value: String,
        ending: String = ""
    ) {
        assert(MetricName.isValid(name), "\(name) is not a metric name")
        let position = positions[name] ?? families.count
        if position == families.count {
            positions[name] = position
            families.append(Family(kind: kind, text: "# HELP \(name) \(MetricText.help(help))\n# TYPE \(name) \(kind)\n"))
        }
        assert(families[position].kind == kind, "\(name) is a \(families[position].kind) already")
        families[position].text += "\(name)\(ending)\(text(labels)) \(value)\n"
    }

    private func text(_ own: KeyValuePairs<String, String>) -> String {
        let labels = (cluster.isEmpty ? [] : ["cluster", "kingbus_cluster"].map { (key: $0, value: cluster) }) + own
        guard !labels.isEmpty else { return "" }
        let pairs = labels.map { name, value in
            assert(MetricName.isValid(label: name), "\(name) is not a label name")
            return "\(name)=\"\(MetricText.label(value))\""
        }
        return "{\(pairs.joined(separator: ","))}"
    }

    private static func number(_ value: Double) -> String {
        if value.isNaN { return "NaN" }
        if value.isInfinite { return value < 0 ? "-Inf" : "+Inf" }
        return "\(value)"
    }
}

/// The rules of Prometheus's text format for names.
enum MetricName {
    /// `[a-zA-Z_:][a-zA-Z0-9_:]*`.
    static func isValid(_ name: String) -> Bool {
        isValid(label: name.replacing(":", with: "_"))
    }

    /// `[a-zA-Z_][a-zA-Z0-9_]*`.
    static func isValid(label name: String) -> Bool {
        guard let first = name.utf8.first, !isDigit(first) else { return false }
        return name.utf8.allSatisfy { isDigit($0) || $0 == UInt8(ascii: "_") || (0x61...0x7a).contains($0 | 0x20) }
    }

    private static func isDigit(_ byte: UInt8) -> Bool { (0x30...0x39).contains(byte) }
}
