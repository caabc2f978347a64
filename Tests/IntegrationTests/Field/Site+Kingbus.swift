import Foundation

/// What Kingbus reports, and what a user asks of it.
extension Site {
    /// An answer of the first node that runs.
    func get(_ path: String) async throws -> (status: Int, body: Data) {
        guard let node = cluster.nodes.first(where: \.isRunning) else { throw CommandFailed(description: "no node runs") }
        return try await node.get(path, withinSeconds: 10)
    }

    func status() async throws -> NodeReport { try JSONDecoder().decode(NodeReport.self, from: try await get("/v1/status").body) }

    func overview() async throws -> ServersReport {
        try JSONDecoder().decode(ServersReport.self, from: try await get("/v1/servers").body)
    }

    /// The server that clients should write to; nil while there is none.
    func namedPrimary() async throws -> String? {
        try JSONDecoder().decode(ServersReport.Primary.self, from: try await get("/v1/primary").body).server
    }

    /// Runs kingbus-ctl.
    ///
    /// - Returns: its error; nil if it has succeeded.
    @discardableResult
    func control(_ arguments: [String]) async throws -> RefusedRequest? {
        struct Answer: Decodable { var error: RefusedRequest }
        let result = try await cluster.tryControl(
            arguments + ["--output", "json"], environment: ["KINGBUS_REPLICA_PASSWORD": account.password, "MYSQL_PWD": ""])
        note("kingbus-ctl \(arguments.joined(separator: " ")): \(result.status) \(result.errors.trimmingCharacters(in: .newlines))")
        guard result.status != .code(0) else { return nil }
        let answer = try? JSONDecoder().decode(Answer.self, from: Data((result.errors.split(separator: "\n").last ?? "").utf8))
        return answer?.error ?? RefusedRequest(code: "failure", message: result.errors, hint: "")
    }

    func addCommand(_ name: String) -> [String] {
        ["servers", "add", name, url(of: name, user: "kingbus"), "--password-file", passwordFile]
    }

    func attachCommand(_ name: String) -> [String] {
        ["attach", url(of: name, user: "root"), "--run", "--replica-password-file", replicaPasswordFile]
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
