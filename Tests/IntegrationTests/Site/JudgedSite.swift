/// What ``WritingClients`` and a ``CommitJudge`` need to know of a site.
protocol JudgedSite: Sendable {
    var servers: [MySQLServer] { get }
    /// The network of the clients' machine; nil for that of the tests.
    var clientSpace: NetworkNamespace? { get }
    /// The tables that get the number of each transaction as an `id`.
    var ledgers: [String] { get }

    /// The IP address at which clients reach a server.
    func address(of name: String) -> String
    /// The name of the server that clients write to; nil while there is none.
    func currentPrimary() async throws -> String?
    /// Runs statements as an administrator.
    func run(_ sql: String, on server: MySQLServer, within deadline: Duration) async throws -> [[String]]
    /// What must be equal at all servers, by name: a digest of each table, for example.
    func contents(of server: MySQLServer) async throws -> [String: String]
}

/// A site whose clients write to `safe.t`.
extension JudgedSite {
    var ledgers: [String] { ["safe.t"] }

    func run(_ sql: String, on server: MySQLServer, within deadline: Duration) async throws -> [[String]] {
        try await server.query(sql, within: deadline)
    }

    func contents(of server: MySQLServer) async throws -> [String: String] {
        let others = ["GTIDs": try await server.executedGTIDSet(), "XA transactions": "\(try await server.preparedXA())"]
        return try await server.tableChecksums("safe").merging(others) { $1 }
    }

    /// - Throws: `CommandFailed` if no server has this port.
    func name(ofPort port: String?) throws -> String {
        guard let server = servers.first(where: { "\($0.port)" == port }) else {
            throw CommandFailed(description: "an unknown server has answered")
        }
        return server.name
    }
}
