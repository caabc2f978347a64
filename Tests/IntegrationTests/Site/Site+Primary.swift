import Foundation
import Testing

/// The answer to `GET /v1/servers`, as far as the tests need it.
struct ServersReport: Decodable {
    struct Server: Decodable {
        var name: String
        var standing: String
        /// The names of the nodes that get answers from it.
        var reachedBy: [String]
        var problems: [String]

        enum CodingKeys: String, CodingKey {
            case name, standing, problems
            case reachedBy = "reached_by"
        }
    }

    struct Primary: Decodable {
        var server: String?
        var epoch: UInt64
        var step: String
    }

    var servers: [Server]
    var primary: Primary

    subscript(name: String) -> Server? { servers.first { $0.name == name } }
}

/// What the nodes report about registered servers.
extension Site {
    /// The newest answer of all running nodes. A node that has just started may still report an older state.
    func report() async throws -> ServersReport {
        var lastError: (any Error)?
        var newest: ServersReport?
        for node in cluster.nodes where node.isRunning {
            do {
                let report = try JSONDecoder().decode(ServersReport.self, from: try await node.get("/v1/servers", withinSeconds: 2).body)
                if newest.map({ $0.primary.epoch < report.primary.epoch }) ?? true { newest = report }
            } catch { lastError = error }
        }
        if let newest { return newest }
        throw CommandFailed(description: "no node answers: \(lastError.map { "\($0)" } ?? "none runs")")
    }

    /// The answer of the first node that runs.
    func overview() async throws -> ServersReport { try await firstAnswer(to: "/v1/servers") }

    /// The server that the first running node names as the primary; nil while there is none.
    func namedPrimary() async throws -> String? { (try await firstAnswer(to: "/v1/primary") as ServersReport.Primary).server }

    private func firstAnswer<Answer: Decodable>(to path: String) async throws -> Answer {
        guard let node = cluster.nodes.first(where: \.isRunning) else { throw CommandFailed(description: "no node runs") }
        return try JSONDecoder().decode(Answer.self, from: try await node.get(path, withinSeconds: 10).body)
    }

    func currentPrimary() async throws -> String? { try await report().primary.server }

    /// Waits until there is a primary, and every other server replicates.
    ///
    /// - Returns: the name of the primary.
    @discardableResult
    func settleServers() async throws -> String {
        let settled = try await waitFor("all servers to be members", report) { report in
            report.primary.step == "open" && report.servers.allSatisfy { $0.standing == "member" }
        }
        return try #require(settled.primary.server)
    }

    /// Waits for a primary other than this one.
    @discardableResult
    func waitForPrimary(otherThan former: String, within deadline: Duration = .seconds(120)) async throws -> String {
        let found = try await waitFor("a primary other than \(former)", within: deadline, currentPrimary) { $0 != nil && $0 != former }
        return try #require(found)
    }
}
