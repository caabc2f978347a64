import Foundation
import TestSupport

/// The health of a node and of its cluster, as `GET /v1/status` reports it.
struct NodeReport: Decodable {
    struct Alert: Decodable {
        var code: String
        var message: String
        var hint: String
        var variant: String?
    }

    struct Upstream: Decodable {
        var state: String
        var port: Int?
        var reason: String?
        var missingGTIDSet: String
        var semiSync: Bool

        enum CodingKeys: String, CodingKey {
            case state, port, reason
            case semiSync = "semi_sync"
            case missingGTIDSet = "missing_gtid_set"
        }
    }

    struct Member: Decodable {
        var name: String
        var role: String
        var reachable: Bool
    }

    struct Replica: Decodable {
        /// The ID of its connection.
        var id: UInt64
        var serverID: Int

        enum CodingKeys: String, CodingKey {
            case id
            case serverID = "server_id"
        }
    }

    struct Refusal: Decodable {
        var count: Int
    }

    struct Regions: Decodable {
        var voting: String?
        var standby: String?
        var lossSeconds: Double?

        enum CodingKeys: String, CodingKey {
            case voting, standby
            case lossSeconds = "loss_seconds"
        }
    }

    var leader: String?
    var term: UInt64
    var commitIndex: UInt64
    var appliedIndex: UInt64
    var serverID: UInt32?
    var members: [Member]
    var replicas: [Replica]
    var executedGTIDSet: String
    var purgedGTIDSet: String
    var alerts: [Alert]
    var upstream: Upstream
    var refused: [Refusal]?
    var regions: Regions?

    enum CodingKeys: String, CodingKey {
        case leader, term, members, replicas, refused, regions
        case commitIndex = "commit_index"
        case appliedIndex = "applied_index"
        case serverID = "server_id"
        case executedGTIDSet = "executed_gtid_set"
        case purgedGTIDSet = "purged_gtid_set"
        case alerts, upstream
    }
}

extension NodeReport {
    /// Whether `kingbus-ctl status` prints "healthy".
    var isHealthy: Bool { leader != nil && members.allSatisfy(\.reachable) && upstream.state == "running" && alerts.isEmpty }

    var complaints: String {
        isHealthy
            ? "healthy"
            : alerts.isEmpty
                ? "no alert; leader \(leader ?? "none"), upstream \(upstream.state): \(upstream.reason ?? "")"
                : alerts.map { "[\($0.code)] \($0.message) -> \($0.hint)" }.joined(separator: " ")
    }
}

extension NodeProcess {
    func report(withinSeconds seconds: TimeInterval = 30) async throws -> NodeReport {
        try JSONDecoder().decode(NodeReport.self, from: try await get("/v1/status", withinSeconds: seconds).body)
    }

    /// Waits until the node reports something, and returns the report.
    @discardableResult
    func waitToReport(
        _ what: String, within deadline: Duration = .seconds(120), _ condition: (NodeReport) -> Bool
    ) async throws -> NodeReport {
        var last: NodeReport?
        do {
            try await eventually("\(name) to report \(what)", within: deadline) {
                last = nil
                let report = try await report()
                last = report
                return condition(report)
            }
        } catch {
            throw CommandFailed(description: "\(error); its report: \(String(describing: last)); its log:\n\(errors.suffix(4000))")
        }
        guard let last else { throw CommandFailed(description: "\(name) gave no report") }
        return last
    }

    /// Waits until the node reports this state of its upstream, and an alert with this code.
    func waitForUpstream(_ state: String, alert code: String) async throws -> NodeReport {
        try await waitToReport("the upstream \(state) with \(code)") { report in
            report.upstream.state == state && report.alerts.contains { $0.code == code }
        }
    }

    /// Waits until the node reads from its upstream, reports no alert, and has exactly the GTIDs of `executed`.
    @discardableResult
    func waitToHold(_ executed: String, within deadline: Duration = .seconds(120)) async throws -> NodeReport {
        try await waitToReport("\(executed) and no alert", within: deadline) { report in
            report.upstream.state == "running" && report.alerts.isEmpty && report.executedGTIDSet == executed
        }
    }

    /// Asks the node to change something, and expects it to.
    ///
    /// - Parameter body: JSON; nil for a request without a body.
    func change(_ method: String, _ path: String, _ body: String? = "{}") async throws {
        let answer = try await request(method, path, body, withinSeconds: 60)
        guard 200..<300 ~= answer.status else {
            let text = String(decoding: answer.body, as: UTF8.self)
            throw CommandFailed(description: "\(method) \(path): \(text)", code: text.firstMatch(of: /"code":"(\w+)"/).map { String($0.1) })
        }
    }

    /// Lines of standard error that hold a text.
    func errorLines(with text: String) -> [Substring] { errors.split(separator: "\n").filter { $0.contains(text) } }

    /// Starts the node, which must end by itself. Returns its exit status, and the lines that it wrote to standard error.
    func startInVain() async throws -> (status: ExitStatus, lines: [Substring]) {
        let before = errors.utf8.count
        let status = try await launch().exit(within: .seconds(120))
        return (status, String(decoding: Array(errors.utf8.dropFirst(before)), as: UTF8.self).split(separator: "\n"))
    }

    /// Its segment files, oldest first.
    var segmentFiles: [String] {
        get throws {
            let folder = "\(dataDirectory)/segments"
            return try FileManager.default.contentsOfDirectory(atPath: folder).filter { $0.hasSuffix(".binlog") }.sorted()
                .map { "\(folder)/\($0)" }
        }
    }

    /// Waits until its segments have this size. It checks every millisecond, because a fast node soon stores a whole big transaction.
    func waitToStore(bytes: UInt64) async throws {
        do { try await eventually("\(name) to store \(bytes) bytes", pausingUpTo: .milliseconds(1)) { try segmentBytes >= bytes } } catch {
            throw CommandFailed(description: "\(error); its log:\n\(errors.suffix(4000))")
        }
    }

    /// Bytes of all its segment files.
    var segmentBytes: UInt64 {
        get throws {
            try segmentFiles.reduce(0) { sum, path in
                sum + ((try? FileManager.default.attributesOfItem(atPath: path)[.size] as? UInt64) ?? 0)
            }
        }
    }
}
