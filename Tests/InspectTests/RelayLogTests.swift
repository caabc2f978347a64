import BinlogInput
import Common
import Foundation
import TestSupport
import Testing

@testable import binlog_inspect

/// Transactions that a replica has divided between relay logs.
@Suite struct RelayLogTests {
    private static func json(_ inputs: [String], verify: Bool = false) throws -> [[String: Any]] {
        let output = try Inspected(inputs, InspectOptions(print: PrintOptions(format: .json), verify: verify))
        #expect(output.error == nil)
        return try output.lines.map { try #require(JSONSerialization.jsonObject(with: Data($0.utf8)) as? [String: Any]) }
    }

    /// The number of rows of each commit, and the kinds of the notes between them.
    private static func course(_ inputs: [String], verify: Bool = false) throws -> [String] {
        try json(inputs, verify: verify).compactMap { line in
            line["type"] as? String == "commit" ? (line["rows"] as? Int).map(String.init) : line["kind"] as? String
        }.filter { $0 != "verified" }
    }

    @Test("a transaction continues in the next relay log", arguments: Corpus.dividedRelayLogs)
    func divided(name: String) throws {
        let files = Corpus.relayLogs(name)
        #expect(try Self.course(files) == ["7", "7"])
        #expect(try Self.course(files, verify: true) == ["7", "7"])
        let rows = try Self.json(files).filter { $0["type"] as? String == "insert" }
        #expect(rows.map { ($0["after"] as? [String: Any])?["@1"] as? Int } == Array(1...14))
        #expect(Set(rows.compactMap { $0["gtid"] as? String }).count == 2)
    }

    @Test("parts of transactions are reported if a relay log is not named", arguments: Corpus.dividedRelayLogs)
    func missing(name: String) throws {
        let files = Corpus.relayLogs(name)
        #expect(try Self.course([files[0], files[1]]) == ["7", "unfinished"])
        #expect(try Self.course([files[1], files[2]]) == ["no_beginning", "7"])
        #expect(try Self.course([files[0], files[2]]) == ["unfinished", "no_beginning"])
    }

    @Test("a transaction that the source has sent again is committed once")
    func resent() throws {
        #expect(try Self.course(Corpus.relayLogs(Corpus.resentRelayLogs)) == ["unfinished", "7", "unfinished", "7"])
    }

    @Test(
        "the output is the same wherever a relay log ends",
        arguments: ["changes-mysql-9.7.4.000002", "changes-mariadb-10.11.000002", "indirect-mysql-9.7.4.000004"],
        [PrintOptions.Format.json, .sql])
    func everywhere(name: String, format: PrintOptions.Format) throws {
        func lines(_ inputs: [String]) throws -> [String] {
            let output = try Inspected(inputs, InspectOptions(print: PrintOptions(format: format), threadCount: 2))
            #expect(output.error == nil)
            // Each work unit sets the state of the session again.
            return output.lines.filter { line in !["#", "SET ", "/*!80011 SET ", "USE ", "\\C "].contains { line.hasPrefix($0) } }
                .map { $0.replacing(/"file":"[^"]*","position":\d+/, with: "") }
        }
        let folder = try TemporaryFolder()
        #expect(try lines(folder.relayLogs(of: Corpus.bytes(name))) == lines([Corpus.path(name)]))
    }
}
