import Foundation
import TestSupport

/// Prometheus's own checker of metrics and rules.
///
///     let fired = try await Promtool.alerts(after: [.held(healthy), .held(broken)])
///     #expect(fired["KingbusNodeDown"] != nil)
enum Promtool {
    /// A period of time, and the metrics that the nodes have in it.
    ///
    /// Each period is a multiple of five minutes. If all periods together last a day or longer, each is a multiple of an hour.
    enum Stretch {
        /// All values stay as they are in the scrape.
        case held(Scrape, minutes: Int = 120)
        /// Each value changes every minute by the difference between the two scrapes.
        case repeated(Scrape, Scrape, minutes: Int = 30)

        fileprivate var last: Scrape {
            switch self {
            case .held(let scrape, _), .repeated(_, let scrape, _): scrape
            }
        }
        fileprivate var isHeld: Bool { if case .held = self { true } else { false } }
        fileprivate var minutes: Int {
            switch self {
            case .held(_, let minutes), .repeated(_, _, let minutes): minutes
            }
        }
    }

    private static let rules = "\(Repository.root)/packaging/prometheus/kingbus.rules.yml"

    private static let prepared = Task<String, any Error> {
        let result = try await Command.succeed("\(Repository.root)/scripts/promtool", [], within: .seconds(600))
        return result.text.trimmingCharacters(in: .whitespacesAndNewlines)
    }

    /// The problems that promtool finds in an answer to `GET /metrics`; empty if there are none.
    static func problems(ofMetrics metrics: String) async throws -> String {
        let folder = try TemporaryFolder("metrics")
        let result = try await Command.run(
            try await prepared.value, ["check", "metrics"], input: try folder.write(metrics, to: "metrics"))
        return result.status == .code(0) ? result.text + result.errors : "\(result.status): \(result.text)\(result.errors)"
    }

    /// Checks the rules, the expressions of the dashboard, and the configuration of the manual.
    ///
    /// - Throws: `CommandFailed` if one of them is wrong.
    static func checkFiles() async throws {
        let promtool = try await prepared.value
        try await Command.succeed(promtool, ["check", "rules", rules])

        let folder = try TemporaryFolder("promtool")
        let dashboard = try String(contentsOfFile: "\(Repository.root)/packaging/grafana/kingbus.json", encoding: .utf8)
        // promtool does not know these variables, which Grafana replaces.
        let expressions = dashboard.matches(of: /"expr": ("(?:[^"\\]|\\.)+")/).map {
            $0.output.1.replacing("$__rate_interval", with: "5m").replacing("$job", with: "kingbus")
        }
        guard !expressions.isEmpty else { throw CommandFailed(description: "the dashboard has no expressions") }
        let records = expressions.enumerated().map { "{\"record\": \"panel:\($0.offset)\", \"expr\": \($0.element)}" }
        let groups = "{\"groups\": [{\"name\": \"dashboard\", \"rules\": [\(records.joined(separator: ", "))]}]}"
        try await Command.succeed(promtool, ["check", "rules", try folder.write(groups, to: "dashboard.yml")])

        let manual = try String(contentsOfFile: "\(Repository.root)/docs/guides/monitoring.md", encoding: .utf8)
        guard let configuration = manual.components(separatedBy: "\n\n").first(where: { $0.hasPrefix("    scrape_configs:") }) else {
            throw CommandFailed(description: "docs/guides/monitoring.md has no scrape_configs")
        }
        try await Command.succeed(
            promtool, ["check", "config", "--syntax-only", try folder.write(configuration + "\n", to: "prometheus.yml")])
    }

    /// Checks the value of a panel of the dashboard that has one expression.
    ///
    /// - Parameter samples: the value of each series. The dashboard shows the job `kingbus` and the cluster `shop`.
    /// - Throws: `CommandFailed` if the panel has another value.
    static func check(panel title: String, shows value: Int, for samples: [String: Int]) async throws {
        let dashboard = try String(contentsOfFile: "\(Repository.root)/packaging/grafana/kingbus.json", encoding: .utf8)
        guard let panel = dashboard.firstRange(of: "\"title\": \"\(title)\""),
            let quoted = dashboard[panel.upperBound...].firstMatch(of: /"expr": ("(?:[^"\\]|\\.)+")/)?.1
        else { throw CommandFailed(description: "the dashboard has no panel \(title)") }
        let expression = quoted.replacing("$job", with: "kingbus").replacing("$cluster", with: "shop")
        let series = samples.map { "{series: '\($0.key)', values: '\($0.value)'}" }.joined(separator: ", ")
        let test = """
            tests:
              - interval: 1m
                input_series: [\(series)]
                promql_expr_test: [{expr: \(expression), eval_time: 0m, exp_samples: [{labels: '{}', value: \(value)}]}]

            """
        let folder = try TemporaryFolder("panel")
        try await Command.succeed(try await prepared.value, ["test", "rules", try folder.write(test, to: "test.yml")])
    }

    /// Evaluates the rules over these periods, and returns those that fire at the end.
    ///
    /// - Returns: the labels and texts of the alerts, by the rule's name.
    static func alerts(after stretches: [Stretch]) async throws -> [String: String] {
        let text = try String(contentsOfFile: rules, encoding: .utf8)
        let names = text.matches(of: /- alert: (\w+)/).map { String($0.output.1) }
        let minutes = stretches.reduce(0) { $0 + $1.minutes }
        // If nothing grows, fewer samples give the same result in less time.
        let interval = !stretches.allSatisfy(\.isHeld) ? 1 : minutes < 1440 ? 5 : 60
        let end = minutes - interval
        // JSON is YAML, too.
        let test: [String: Any] = [
            "rule_files": [rules], "evaluation_interval": "\(interval)m",
            "tests": [
                [
                    "interval": "\(interval)m", "input_series": series(usedIn: text, stretches, interval),
                    // The test expects no alert, so promtool prints each one that fires.
                    "alert_rule_test": names.map { ["eval_time": "\(end)m", "alertname": $0] },
                ] as [String: Any]
            ],
        ]
        let folder = try TemporaryFolder("rules")
        let file = folder.path("test.yml")
        // promtool does not know "\/".
        try JSONSerialization.data(withJSONObject: test, options: .withoutEscapingSlashes).write(to: URL(filePath: file))
        let result = try await Command.run(try await prepared.value, ["test", "rules", file])
        if result.status == .code(0) { return [:] }
        var alerts: [String: String] = [:]
        for part in result.errors.components(separatedBy: " alertname: ").dropFirst() {
            alerts[String(part.prefix { $0 != "," })] = part
        }
        guard !alerts.isEmpty, !result.errors.contains("error expanding") else {
            throw CommandFailed(description: "the rules cannot be judged: \(result.text)\(result.errors)")
        }
        return alerts
    }

    /// The samples of the metrics that a text names, in the notation of promtool.
    ///
    /// - Parameter interval: the minutes between two samples.
    private static func series(usedIn text: String, _ stretches: [Stretch], _ interval: Int) -> [[String: String]] {
        let used = Set(text.matches(of: /\b(?:up|kingbus_\w+)/).map { String($0.output) })
        let all = stretches.reduce(into: Set<String>()) { $0.formUnion($1.last.samples.keys) }
        return all.filter { used.contains(String($0.prefix { $0 != "{" })) }.sorted().map { series in
            var values: [String] = []
            var isThere = false
            for stretch in stretches {
                let count = stretch.minutes / interval
                guard let value = stretch.last.age(series) else {
                    // This is how Prometheus marks the end of a series.
                    values.append(isThere ? "stale _x\(count - 1)" : "_x\(count)")
                    isThere = false
                    continue
                }
                isThere = true
                var step = 0.0
                if case .repeated(let first, _, _) = stretch { step = value - (first.age(series) ?? value) }
                values.append(String(format: "%.3f%+.3fx%d", value, step, count - 1))
            }
            return ["series": series, "values": values.joined(separator: " ")]
        }
    }
}

extension Scrape {
    /// A value of the scrape. A timestamp is relative to the time of the scrape, because promtool's clock begins at 0.
    fileprivate func age(_ series: String) -> Double? {
        samples[series].map { series.contains("_timestamp_seconds{") ? $0 - time : $0 }
    }
}
