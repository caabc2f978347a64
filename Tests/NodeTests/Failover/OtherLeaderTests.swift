import MySQLWire
import Testing

@testable import NodeFailover

@Suite struct OtherLeaderTests {
    /// Each session is "id user host seconds command". The one with the id 50 queries.
    @Test(
        arguments: [
            (["10 kingbus kb1:1 0 Sleep", "12 kingbus kb1:2 900 Binlog Dump GTID"], "kb1"),
            // It has become the leader after this node's start.
            (["60 kingbus kb1:1 1 Sleep", "62 kingbus kb1:2 3 Binlog Dump GTID"], "kb1"),
            // Its host has lost power.
            (["10 kingbus kb1:1 30 Sleep", "12 kingbus kb1:2 900 Binlog Dump GTID"], nil),
            // A follower has survived it.
            (["11 kingbus kb2:1 0 Sleep", "12 kingbus kb1:2 900 Binlog Dump GTID"], nil),
            // This node has led before its own host lost power.
            (["51 kingbus kb3:1 0 Sleep", "12 kingbus kb3:2 900 Binlog Dump GTID"], nil),
            (["10 cdc app:1 0 Sleep", "12 cdc app:2 900 Binlog Dump GTID"], nil),
            (["10 kingbus kb1:1 0 Sleep"], nil),
        ] as [([String], String?)])
    func `a binlog dump shows a leader only if its host also polls`(sessions: [String], host: String?) {
        let rows = (sessions + ["50 kingbus kb3:9 0 Query"]).map { $0.split(separator: " ", maxSplits: 4).map { Array($0.utf8) } }
        let list = ResultSet(columns: ["Id", "User", "Host", "Time", "Command"].map { .text($0) }, rows: rows)
        #expect(SessionList(list, ownID: 50).otherLeaderHost == host)
    }
}
