import Foundation
import TestSupport

/// A client that reads from a node as it would from a MySQL server. It runs on the machine of the primary.
protocol MatrixClient: Sendable {
    var name: String { get }

    /// Whether it connects to another node if its own is not available. If not, it waits for its node, as it would for its MySQL server.
    var takesOtherNodes: Bool { get }

    /// Begins to read from a node. A client that connects for each query does nothing here.
    func start(at node: NodeProcess) async throws

    /// Waits until it has all rows.
    ///
    /// - Parameter node: the node to which a client connects if it connects for each query, or if it must be started again.
    /// - Returns: whether it had to be started again.
    /// - Throws: what is wrong, at the latest after `deadline`.
    func receive(_ rows: MatrixRows, from node: NodeProcess, within deadline: Duration) async throws -> Bool
}

/// The rows that the primary has committed so far, each in a transaction of its own.
struct MatrixRows: Sendable {
    private var count = 0
    /// The GTIDs of all that the primary has committed.
    private(set) var executed = ""
    /// The binlog file that the primary writes to.
    private(set) var file = ""

    /// Creates the table, and commits the first row.
    init(on primary: MySQLServer) async throws {
        // Change-data tools take the names of columns from the binlog.
        try await primary.execute(
            """
            SET PERSIST binlog_row_metadata = FULL;
            CREATE DATABASE clients;
            CREATE TABLE clients.numbered (id INT PRIMARY KEY, note VARCHAR(40))
            """)
        try await write(on: primary)
    }

    /// Commits one more row.
    mutating func write(on primary: MySQLServer) async throws {
        count += 1
        try await primary.execute("INSERT INTO clients.numbered VALUES (\(count), '\(Self.note(count))')")
        executed = try await primary.executedGTIDSet()
        file = try await primary.binlogEnd().file
    }

    private static func note(_ row: Int) -> String { "row \(row) of the matrix" }

    /// Whether the files of a folder together hold the text of every row.
    func areAll(in folder: TemporaryFolder) throws -> Bool {
        var missing = (1...count).map { Data(Self.note($0).utf8) }
        for file in try FileManager.default.contentsOfDirectory(atPath: folder.path) {
            let data = try Data(contentsOf: URL(filePath: folder.path(file)))
            missing.removeAll { data.range(of: $0) != nil }
        }
        return missing.isEmpty
    }
}
