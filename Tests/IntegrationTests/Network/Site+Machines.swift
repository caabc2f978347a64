import TestSupport
import Testing

/// A primary and three nodes, each on a machine of its own. The tests write nothing but the rows of `network.numbered` to the binlog, so the row with
/// the ID 7 is the primary's seventh transaction.
extension Site {
    private static let numberedRows = """
        SET sql_log_bin = 0;
        CREATE DATABASE network;
        CREATE TABLE network.numbered (id BIGINT PRIMARY KEY AUTO_INCREMENT, filler LONGBLOB);
        CREATE PROCEDURE network.write_bulk(count INT, bytes INT)
        BEGIN
            WHILE count > 0 DO
                INSERT INTO network.numbered (filler) VALUES (REPEAT('b', bytes));
                SET count = count - 1;
            END WHILE;
        END;
        """

    /// Starts all and waits until the nodes are ready.
    ///
    /// - Parameters:
    ///   - isRelayed: whether the messages between nodes go through ``links``.
    ///   - options: more options of the primary.
    ///   - preparation: SQL that the primary runs before the nodes start.
    static func onMachines(isRelayed: Bool = false, options: [String] = [], preparation: String = "") async throws -> Site {
        let options = MySQLServer.quickOptions + ["--binlog-expire-logs-seconds=0"] + options
        let site = try await Site([("primary", options)], layout: .machines(isRelayed: isRelayed)).start(after: numberedRows + preparation)
        try await site.settleNodes()
        return site
    }

    /// The site of the suite. First, this starts the nodes that are down, and ends the network faults that the last test may have left.
    static func repaired() async throws -> Site {
        let site = try current
        for (place, node) in site.cluster.nodes.enumerated() {
            try await site.network.apply([], to: place)
            if !node.isRunning { try node.launch() }
        }
        try await site.settleNodes()
        return site
    }

    /// Waits until all nodes are ready, follow one leader and have what the primary has now. Clients may continue to write.
    func settleNodes() async throws {
        let wanted = try await committedRows()
        try await cluster.waitUntilAllAreReady()
        try await waitFor("all nodes to follow one leader and to have \(wanted) transactions", cluster.reports) { reports in
            Set(reports.map(\.leader)).count == 1 && Set(reports.map(\.term)).count == 1
                && reports.allSatisfy { $0.leader != nil && $0.transactions >= wanted }
        }
    }

    /// The index in the cluster's nodes of the node that reports itself as the leader in the newest term.
    func leaderIndex() async throws -> Int {
        var leading: (index: Int, term: UInt64)?
        for (index, node) in cluster.nodes.enumerated() {
            guard let report = try? await node.report(withinSeconds: 10), report.leader == node.name else { continue }
            if report.term > leading?.term ?? 0 { leading = (index, report.term) }
        }
        guard let leading else { throw CommandFailed(description: "nobody leads\n\(cluster.logs)") }
        return leading.index
    }

    /// The number of transactions that the primary has committed.
    func committedRows() async throws -> UInt64 { UInt64(try await primary.value("SELECT COUNT(*) FROM network.numbered")) ?? 0 }

    /// Lets a client commit rows of this many bytes while `body` runs, one every 5 ms. It writes ten rows in each session.
    func writeRows(bytes: Int = 10, during body: (WritingClients) async throws -> Void) async throws {
        let row = "INSERT INTO network.numbered (filler) VALUES (REPEAT('f', \(bytes))); SELECT LAST_INSERT_ID()"
        let sql = Array(repeating: row, count: 10).joined(separator: "; DO SLEEP(0.005); ")
        let clients = WritingClients(of: self, [Writer(target: .server(primary.name), pause: .milliseconds(5), transaction: { _ in sql })])
        try await clients.write { try await body(clients) }
    }
}

extension WritingClients.Commit {
    /// The number of the first row of a session of ``Site/writeRows(bytes:during:)`` among the primary's transactions.
    var transaction: UInt64 { get throws { try #require(value.flatMap { UInt64($0) }) } }
}

extension NodeReport {
    /// The number of executed transactions, if all are from one server and none is missing: `UUID:1-N` or `UUID:1`.
    var transactions: UInt64 { executedGTIDSet.split { $0 == ":" || $0 == "-" }.last.flatMap { UInt64($0) } ?? 0 }
}
