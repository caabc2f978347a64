import Common
import Foundation
import MySQLWire
import TestSupport

@testable import MySQLClient
@testable import Undo

/// Stands in for a server with one table of the columns `id`, `v` and `w`. It reads up to three rows by their keys, and updates `v`.
final class TableServer: ServerStandIn, @unchecked Sendable {  // Only the thread of one test uses it.
    /// `v` of each `id`, before and after the accident of ``plan(_:table:in:)``.
    static let old: [Int: Int] = [1: 10, 2: 20, 3: 30]
    static let wrong: [Int: Int] = [1: 99, 2: 99, 3: 99]

    let serverVersion = "9.7.4"
    let connectionID: UInt32 = 42
    /// The committed values of `v`.
    var values = TableServer.wrong
    /// The row whose update a unique key refuses, and the row that another session has locked.
    var refusedID: Int?
    var lockedID: Int?
    var isReadOnly = false
    /// The connection is lost after this number of statements.
    var maxStatements = Int.max
    private(set) var statements: [String] = []
    /// The changed rows of each commit.
    private(set) var commits: [[Int]] = []
    private var uncommitted: [Int: Int] = [:]

    /// The plan for one UPDATE of all three rows.
    static func plan(_ engine: UndoEngine, table: String = "a", in folder: TemporaryFolder) throws -> Plan {
        var script = BinlogScript()
        script.begin()
        script.table(1, table, [.tiny("id"), .tiny("v"), .tiny("w")])
        script.rows(.updateRows, 1, columnCount: 3, [[1, 10, 0], [1, 99, 0], [2, 20, 0], [2, 99, 0], [3, 30, 0], [3, 99, 0]])
        script.commit()
        return try engine.examine([try folder.write(script.bytes)]).plan
    }

    /// Runs `body` with a new session. No socket is opened.
    func withTarget<Value>(_ body: (Target) throws -> Value) throws -> Value {
        uncommitted = [:]
        let provider: ServerStandIns.Provider = { _, _, _ in .success(self) }
        return try ServerStandIns.provider.withValue(provider) {
            try body(Target("mysql://admin:secret@db1.invalid", passwordFile: nil, writerZone: nil) { _ in })
        }
    }

    func dump(_ command: ClientCommand) throws(ClientError) -> [UInt8] { throw ClientError(.unsupported, at: "db1:3306", "no binlog") }

    /// The rows for the statements with these beginnings.
    private static let fixedAnswers: [String: [[String]]] = [
        "SELECT @@GLOBAL.time_zone": [["UTC", "UTC"]], "SELECT @@SESSION.max_allowed_packet": [["1048576"]],
        "SELECT t.TABLE_TYPE": [["BASE TABLE", "InnoDB", "YES"]], "SELECT COLUMN_NAME, EXTRA": [["id", ""], ["v", ""], ["w", ""]],
        "SHOW GRANTS": [["GRANT ALL PRIVILEGES ON *.* TO `admin`@`%`"]], "SELECT GET_LOCK": [["1"]],
    ]

    func answer(to statement: [UInt8]) throws(ClientError) -> MySQLConnection.Answer {
        guard statements.count < maxStatements else { throw ClientError(.closed, at: "db1:3306", "the connection was lost") }
        let text = String(decoding: statement, as: UTF8.self).replacing(#//\*\+ .*? \*/ /#, with: "")
        statements.append(text)
        // A version comment has a number, too.
        let numbers: [Int] = text.prefix { $0 != "/" }.split { !$0.isNumber }.compactMap { Int($0) }
        if text.hasPrefix("SELECT `id`") { return select(numbers, locks: text.contains("FOR UPDATE")) }
        if text.hasPrefix("SELECT @@GLOBAL.read_only") { return Self.rows([isReadOnly ? ["1", "1"] : ["0", "0"]]) }
        if text.hasPrefix("SELECT") || text.hasPrefix("SHOW") {
            return Self.rows(Self.fixedAnswers.first { text.hasPrefix($0.key) }?.value ?? [])
        }
        if text.hasPrefix("UPDATE `shop`"), let value = numbers.first, let id = numbers.last {
            if id == refusedID {
                return .refused(ErrorPacket(code: ErrorCode(rawValue: 1062), sqlState: "23000", message: "Duplicate entry"))
            }
            uncommitted[id] = value
        }
        if text == "COMMIT", !uncommitted.isEmpty {
            values.merge(uncommitted) { $1 }
            commits.append(uncommitted.keys.sorted())
        }
        if text == "COMMIT" || text == "ROLLBACK" { uncommitted = [:] }
        return .ok(OKPacket(affectedRows: 1))
    }

    private func select(_ ids: [Int], locks: Bool) -> MySQLConnection.Answer {
        if locks, let lockedID, ids.contains(lockedID) { return .refused(ErrorPacket(.lockWaitTimeout, "Lock wait timeout exceeded")) }
        return Self.rows(ids.compactMap { id in (uncommitted[id] ?? values[id]).map { ["\(id)", "\($0)", "0"] } })
    }

    private static func rows(_ rows: [[String]]) -> MySQLConnection.Answer {
        .rows(ResultSet(columns: [], rows: rows.map { $0.map { Array($0.utf8) } }))
    }
}
