import LogStore
import Testing

@testable import NodeAdmin

@Suite struct MetricsWriterTests {
    @Test func `samples of one name are grouped under one heading`() {
        var metrics = MetricsWriter()
        metrics.gauge("a", "First.", labels: ["node": "n1"], 1)
        metrics.counter("b_total", "Second.", 2)
        metrics.gauge("a", "First.", labels: ["node": "n2", "disk": "/"], 3)
        #expect(
            metrics.text == """
                # HELP a First.
                # TYPE a gauge
                a{node="n1"} 1
                a{node="n2",disk="/"} 3
                # HELP b_total Second.
                # TYPE b_total counter
                b_total 2

                """)
    }

    @Test func `a line end of Windows and a quote before an accent are escaped, too`() {
        var metrics = MetricsWriter()
        metrics.gauge("a", "h", labels: ["uuid": "x\r\ny\"\u{301}"], 1)
        let bytes = Array(metrics.text.utf8)
        #expect(bytes.filter { $0 == UInt8(ascii: "\n") }.count == 3)
        #expect(bytes.filter { $0 == UInt8(ascii: "\\") }.count == 2)
    }

    @Test func `text is escaped, so that no value can end its line`() {
        var metrics = MetricsWriter()
        metrics.gauge("a", "back\\slash\nline \"quoted\"", labels: ["user": "x\\\"\ny"], 1)
        #expect(metrics.text == "# HELP a back\\\\slash\\nline \"quoted\"\n# TYPE a gauge\na{user=\"x\\\\\\\"\\ny\"} 1\n")
    }

    @Test(arguments: [
        (0.5, "0.5"), (-0.0, "-0.0"), (1e300, "1e+300"), (.infinity, "+Inf"), (-.infinity, "-Inf"), (.nan, "NaN"),
    ])
    func `fractions, infinity and NaN are written as Prometheus reads them`(_ value: Double, _ expected: String) {
        var metrics = MetricsWriter()
        metrics.gauge("a", "h", value)
        #expect(metrics.text.hasSuffix("\na \(expected)\n"))
    }

    @Test func `whole numbers keep all digits`() {
        var metrics = MetricsWriter()
        metrics.counter("a_total", "h", UInt64.max)
        #expect(metrics.text.hasSuffix("\na_total 18446744073709551615\n"))
    }

    @Test func `a histogram counts each duration in its range and in all longer ones`() {
        let durations = DurationCounts()
        for nanoseconds: UInt64 in [0, 200_000, 201_000, 3_000_000_000, .max / 4] { durations.add(nanoseconds: nanoseconds) }
        var metrics = MetricsWriter()
        metrics.histogram("a_seconds", "h", durations)
        let lines = metrics.text.split(separator: "\n")
        #expect(lines[1...3] == ["# TYPE a_seconds histogram", "a_seconds_bucket{le=\"0.0002\"} 2", "a_seconds_bucket{le=\"0.0005\"} 3"])
        #expect(lines.suffix(4).first == "a_seconds_bucket{le=\"10.0\"} 4")
        #expect(lines.suffix(3).first == "a_seconds_bucket{le=\"+Inf\"} 5" && lines.last == "a_seconds_count 5")
        #expect(lines.count == DurationCounts.bounds.count + 5)
    }

    @Test func `names follow Prometheus's rules`() {
        for name in ["a", "_a9", "kingbus:x"] { #expect(MetricName.isValid(name)) }
        for name in ["", "9a", "a-b", "a b", "ä", "a\n"] { #expect(!MetricName.isValid(name)) }
        #expect(!MetricName.isValid(label: "a:b"))
    }
}
