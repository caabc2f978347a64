import ArgumentParser
import BinlogInput
import Common
import Foundation
import MySQLWire
import TestSupport
import Testing

/// The time for what people write themselves: conditions, sets of GTIDs and schemas.
///
/// Eight times the length may take at most `maxGrowth` times the processor's time: linear work takes 8, quadratic work 64.
@Suite(.serialized) struct LongInputTests {
    private static let growth = 8
    private static let maxGrowth = 28.0

    /// The best of a few runs, in seconds of this thread's own work: other tests share the machine.
    private static func seconds(runs: Int, _ body: () throws -> Void) rethrows -> Double {
        var best = Double.infinity
        for _ in 0..<runs {
            let start = threadSeconds
            try body()
            best = min(best, threadSeconds - start)
        }
        return best
    }

    private static var threadSeconds: Double {
        var time = timespec()
        clock_gettime(CLOCK_THREAD_CPUTIME_ID, &time)
        return Double(time.tv_sec) + Double(time.tv_nsec) / 1e9
    }

    /// - Parameters:
    ///   - count: the smaller number of parts.
    ///   - make: an input with so many parts.
    private static func expectNearlyLinear<Input>(
        _ count: Int, _ make: (Int) -> Input, _ read: (Input) throws -> Void
    ) rethrows {
        let (small, large) = (make(count), make(growth * count))
        let unit = try seconds(runs: 4) { try read(small) }
        // A busy machine disturbs a long run more often than a short one. It never makes a run faster, so the best one counts.
        var growth = Double.infinity
        for _ in 1...12 where growth >= maxGrowth { growth = try seconds(runs: 1) { try read(large) } / unit }
        #expect(growth < maxGrowth)
    }

    /// A condition that is made of many equal parts.
    struct Condition: Sendable {
        var start = ""
        var part: String
        var joint = ""
        var end = ""
    }

    @Test(
        "the time to parse a condition grows with its length", .enabled(if: runsAllTests),
        arguments: [
            Condition(part: "c=#fff", joint: " OR "), Condition(part: "c=/*x", joint: " AND "),
            Condition(part: "c LIKE '%a'", joint: " or "),
            Condition(start: "id IN (", part: "12345", joint: ",", end: ")"), Condition(start: "a", part: "    ", end: "b=1"),
            Condition(start: "c LIKE x", part: "    ", end: "y"), Condition(part: "time in /* not ", end: "=1"),
            Condition(start: "c=", part: "a 'b ", end: ""),
        ])
    func conditions(_ condition: Condition) throws {
        try Self.expectNearlyLinear(300) { count in
            condition.start + Array(repeating: condition.part, count: count).joined(separator: condition.joint) + condition.end
        } _: {
            _ = try RowCondition(parsing: $0)
        }
    }

    @Test("parentheses in a condition nest up to a limit, and the error names it")
    func nesting() throws {
        func condition(_ depth: Int) -> String { String(repeating: "(", count: depth) + "id=1" + String(repeating: ")", count: depth) }
        _ = try RowCondition(parsing: condition(SQLLimits.maxNesting))
        for depth in [SQLLimits.maxNesting + 1, 50_000] {
            let error = #expect(throws: RowCondition.ParseError.self) { try RowCondition(parsing: condition(depth)) }
            #expect(error?.description.contains("is nested more than \(SQLLimits.maxNesting) levels deep") == true)
        }
    }

    @Test("the time to read GTIDs of MariaDB that count backwards grows with their number")
    func mariaDBSets() throws {
        try Self.expectNearlyLinear(10_000) { count in
            (1...count).reversed().map { "0-1-\(2 * $0)" }.joined(separator: ",")
        } _: {
            _ = try MariaDBGTIDSet(parsing: $0)
        }
    }

    @Test("the time to read a schema grows with the number of its tables, triggers and foreign keys")
    func schemas() throws {
        try Self.expectNearlyLinear(500) { count in
            var text = ""
            for number in 0..<count { text += "CREATE TABLE t\(number) (id INT);\n" }
            for number in 0..<count { text += "CREATE TRIGGER r\(number) BEFORE INSERT ON t\(number) FOR EACH ROW SET @a=1;\n" }
            for number in 0..<count { text += "ALTER TABLE t\(number) ADD FOREIGN KEY (id) REFERENCES t0 (id);\n" }
            return Array(text.utf8)
        } _: { text in
            let tables = try TableSchema.tables(parsing: text)
            #expect(tables.last?.triggers == ["r\(tables.count - 1)"] && tables.last?.foreignKeys.count == 1)
        }
    }

    @Test("the time to parse a statement at the MySQL port grows with its length")
    func statements() throws {
        try Self.expectNearlyLinear(1000) { count in
            let comments = String(repeating: "/* c */ ", count: count)
            return Array(("SELECT \(comments) CONCAT(" + Array(repeating: "'a\\'b'", count: count / 2).joined(separator: ",") + ")").utf8)
        } _: {
            _ = try SQLStatement(parsing: $0.span.bytes, version: 90704)
        }
    }

    @Test("a schema file that is too large is refused before it is read")
    func largeSchema() throws {
        let folder = try TemporaryFolder()
        let path = try folder.write([], "dump.sql")
        // A file without data on the disk.
        try #require(truncate(path, (256 << 20) + 1) == 0)
        let seconds = try Self.seconds(runs: 1) {
            let error = try #require(throws: ToolError.self) { try SchemaStore(path, passwordFile: nil, tool: "test") { _ in } }
            #expect(error.reason == "the schema file exceeds 256 MiB")
        }
        #expect(seconds < 1)
    }

    @Test("the error for a long set of GTIDs does not repeat all of it")
    func longSetInError() throws {
        let text = (1...10_000).map { "0-1-\($0)" }.joined(separator: ",") + ",x"
        let error = #expect(throws: (any Error).self) { try FilterOptions.parse(["--gtid", text]) }
        #expect(error.map { FilterOptions.message(for: $0) }.map { $0.contains("is not a GTID set") && $0.utf8.count < 1000 } == true)
    }

    @Test("of many names that match nothing, only the first are compared with those that exist")
    func unknownNames() throws {
        let filter = RowFilter(tables: (0..<100).map { TablePattern("order\($0)") })
        let event = EventEnvelope(serverID: 1, checksum: .none).table(7, "shop", "orders", types: [ColumnType.long.rawValue])
        _ = filter.take(try TableMapEvent(decoding: event.span.bytes, checksum: .none))
        let notes = filter.sightings.notes(on: filter)
        #expect(notes.count == 100 && notes.prefix(10).allSatisfy { $0.hasSuffix("; did you mean shop.orders?") })
        #expect(notes.last == "--table order99 matches no table with row changes")
    }
}
