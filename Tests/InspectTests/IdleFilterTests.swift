import ArgumentParser
import BinlogInput
import Common
import TestSupport
import Testing

@testable import binlog_inspect

/// Filters that match nothing.
@Suite struct IdleFilterTests {
    /// The lines on stderr. The file has the transactions 0-21641-3 and later, which change `shop`.`orders`.
    private static func notes(_ arguments: [String], of name: String = "changes-mariadb-10.11.000002") throws -> [String] {
        let filters = try FilterOptions.parse(arguments)
        var lines: [String] = []
        var options = InspectOptions(filter: try filters.transactions(), print: PrintOptions(format: .json, rows: try filters.rows()))
        options.logLine = { lines.append($0) }
        #expect(try Inspected([Corpus.path(name)], options).error == nil)
        return lines
    }

    @Test(
        "each filter that matches nothing is reported",
        arguments: [
            (["--exclude-table", "Orders"], "--exclude-table Orders matches no table with row changes; did you mean shop.orders?"),
            (["--exclude-table", "orders,ord%"], "--exclude-table ord% matches no table with row changes; the wildcards are * and ?"),
            (["--exclude-table", ""], "--exclude-table '' matches no table with row changes"),
            (["--exclude-database", "Shop"], "--exclude-database Shop matches no database with row changes; did you mean shop?"),
            (["--gtid", ""], "--gtid is empty"),
            (["--gtid", "0-21641-4,0-7-4"], "--gtid 0-7-4 was not found in any input"),
            (["--exclude-gtid", ""], "--exclude-gtid is empty"),
            (["--exclude-gtid", "0-21641-1:4,0-21641-90"], "--exclude-gtid 0-21641-90 matches no transaction"),
            (["--server-id", "7"], "--server-id 7 matches no transaction; server ids found: 21641"),
            (
                ["--until", "2020-02-03T04:05:06Z"],
                "no transaction was committed before 2020-02-03T04:05:06Z; there are transactions from 20"
            ),
            (["--gtid", "0-21641-4", "--exclude-gtid", "0-21641-4"], "the filters select no transaction"),
            (["--type", "statement"], "--type statement selects nothing"),
        ])
    func idle(arguments: [String], note: String) throws {
        let notes = try Self.notes(arguments)
        #expect(notes.count == 1 && notes.allSatisfy { $0.hasPrefix(note) }, "\(notes)")
    }

    @Test("filters that match are not reported, also if they only match a statement")
    func matching() throws {
        let arguments = ["--exclude-gtid", "0-21641-1:4", "--server-id", "21641", "--since", "2020-01-01T00:00:00Z", "--type", "delete"]
        #expect(try Self.notes(arguments).map { $0.prefix(14) } == ["the log starts"])
        #expect(try Self.notes(["--exclude-table", "shop.ord*"]) == [])
        #expect(try Self.notes(["--exclude-table", "log", "--exclude-database", "mysql"], of: "indirect-mariadb-10.11.000005") == [])
    }

    @Test("an empty --type does not select everything")
    func emptyType() { #expect((try? FilterOptions.parse(["--type", ""])) == nil) }

    @Test("a statement that --table hides is reported if it changes a selected table")
    func hiddenStatement() throws {
        let notes = try Self.notes(["--table", "n"], of: "changes-mariadb-10.11.000003")
        #expect(notes.count == 1 && notes.allSatisfy { $0.contains("(such as: insert into n values(4))") }, "\(notes)")
        #expect(try Self.notes(["--table", "plain"], of: "changes-mariadb-10.11.000003") == [])
    }
}
