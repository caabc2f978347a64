import Foundation

/// The samples that Prometheus has after one scrape of all nodes of a cluster.
struct Scrape: Sendable {
    /// The values, by the name with all labels: `kingbus_leader{job="kingbus",instance="n1"}`.
    private(set) var samples: [String: Double] = [:]
    /// Seconds since 1970.
    let time: Double

    init(samples: [String: Double]) { (self.samples, time) = (samples, 0) }

    /// Asks all nodes at the same time. A node that does not answer has only the sample `up`.
    init(of nodes: [NodeProcess]) async {
        let answers = await withTaskGroup(of: (String, String?).self, returning: [(String, String?)].self) { group in
            for node in nodes { group.addTask { (node.name, try? await node.metrics()) } }
            return await group.reduce(into: []) { $0.append($1) }
        }
        time = Date.now.timeIntervalSince1970
        for (node, text) in answers {
            samples[Self.series("up", at: node)] = text == nil ? 0 : 1
            for line in (text ?? "").split(separator: "\n") where !line.hasPrefix("#") {
                guard let space = line.lastIndex(of: " "), let value = Double(line[space...].dropFirst()) else { continue }
                samples[Self.series(line[..<space], at: node)] = value
            }
        }
    }

    /// A sample's name and labels, with those that Prometheus adds.
    private static func series(_ sample: Substring, at node: String) -> String {
        let parts = sample.split(separator: "{", maxSplits: 1)
        return "\(parts[0]){job=\"kingbus\",instance=\"\(node)\"" + (parts.count > 1 ? "," + parts[1] : "}")
    }

    /// The value of a metric that a node reports without labels; nil if the node does not report it.
    func value(_ name: Substring, at node: String) -> Double? { samples[Self.series(name, at: node)] }

    /// How often the leader has changed since the node's start.
    func leaderChanges(at node: String) -> Double { value("kingbus_leader_changes_total", at: node) ?? 0 }

    /// The same scrape, except that one node reports another release.
    func with(release: String, at node: String) -> Scrape {
        var changed = self
        let prefix = Self.series("kingbus_build_info", at: node).dropLast()
        for series in samples.keys where series.hasPrefix(prefix) { changed.samples[series] = nil }
        changed.samples["\(prefix),version=\"\(release)\"}"] = 1
        return changed
    }
}

extension NodeProcess {
    /// The answer to `GET /metrics`.
    func metrics() async throws -> String {
        let (status, body) = try await get("/metrics")
        guard status == 200 else { throw CommandFailed(description: "\(name) answers /metrics with \(status)") }
        return String(decoding: body, as: UTF8.self)
    }
}
