import BinlogInput
import Common
import Foundation
import Synchronization
import TestSupport
import Testing

@testable import binlog_inspect

/// Values with two possible meanings, which are not printed as if they had only one.
@Suite struct SecondReadingTests {
    private func inspect(_ file: ScriptedFile, _ options: PrintOptions, fails: Bool = false) throws -> (lines: [String], told: [String]) {
        let told = Mutex<[String]>([])
        var options = InspectOptions(print: options)
        options.print.notices = WarnOnce { line in told.withLock { $0.append(line) } }
        let folder = try TemporaryFolder()
        let shown = try Inspected([try folder.write(file.bytes)], options)
        #expect(shown.error?.code == (fails ? .failure : nil))
        return (shown.lines, told.withLock { $0 })
    }

    /// A table with two integer columns of unknown sign, and two rows.
    private func numbers() -> ScriptedFile {
        var file = ScriptedFile(serverVersion: "10.11.19-MariaDB")
        file.group(1)
        file.table(types: [.tiny, .longLong])
        let high = [UInt8](repeating: 0xff, count: 8)
        file.row([200] + high, columnCount: 2)
        file.row([7] + high.map { $0 >> 7 }, columnCount: 2)
        file.commit()
        return file
    }

    @Test("if the sign of a number is not known, text has both numbers")
    func text() throws {
        let lines = try inspect(numbers(), PrintOptions()).lines.filter { $0.contains(" + ") }
        #expect(lines.map { $0.trimmingCharacters(in: .whitespaces) }.first == "+ @1=-56 (200), @2=-1 (18446744073709551615)")
        #expect(lines.last?.hasSuffix("+ @1=7, @2=72340172838076673") == true)
    }

    @Test("json has the number and next to it the other one, with one message")
    func json() throws {
        let (lines, told) = try inspect(numbers(), PrintOptions(format: .json))
        #expect(lines[0].contains(#""after":{"@1":-56,"@2":-1},"if_unsigned":{"after":{"@1":200,"@2":18446744073709551615}}"#))
        #expect(!lines[1].contains("if_unsigned"))
        #expect(told.count == 1 && told[0].hasPrefix("d.t: "))
        let quoted = try inspect(numbers(), PrintOptions(format: .json, writesInt64AsString: true)).lines
        #expect(quoted[0].contains(#""if_unsigned":{"after":{"@1":200,"@2":"18446744073709551615"}}"#))
    }

    @Test(
        "a condition finds a row by either number, and by an order only if it holds for both",
        arguments: [("@1=200", 1), ("@1=-56", 1), ("@1!=200", 1), ("@1 IN (200, 3)", 1), ("@1<300", 2), ("@1>100", 0), ("@1<0", 0)])
    func conditions(text: String, count: Int) throws {
        let rows = RowFilter(conditions: [try RowCondition(parsing: text)])
        let lines = try inspect(numbers(), PrintOptions(rows: rows), fails: count == 0).lines.filter { $0.contains(" + ") }
        #expect(lines.count == count)
        #expect(rows.sightings.hasIncompleteRows == (count == 0))
    }

    @Test("the null of a JSON document is not SQL's NULL")
    func jsonNull() throws {
        var file = ScriptedFile()
        file.query("BEGIN")
        // Two nullable columns of type JSON, each with a length of four bytes.
        var map: [UInt8] = [7, 0, 0, 0, 0, 0, 1, 0, 1] + Array("d".utf8) + [0, 1] + Array("t".utf8)
        map += [0, 2, ColumnType.json.rawValue, ColumnType.json.rawValue, 2, 4, 4, 3]
        file.add(.tableMap, map)
        let null: [UInt8] = [2, 0, 0, 0, 4, 0]
        let rows: [UInt8] = [7, 0, 0, 0, 0, 0, 1, 0, 2, 0, 2, 3]
        file.add(.writeRows, rows + [2] + null)
        file.add(.writeRows, rows + [3])
        file.commit()
        let lines = try inspect(file, PrintOptions(format: .json)).lines
        #expect(lines[0].contains(#""after":{"@1":null,"@2":null},"json_null":{"after":{"@1":true}}"#))
        #expect(lines[1].contains(#""after":{"@1":null,"@2":null},"thread_id""#))
        let text = try inspect(file, PrintOptions()).lines
        #expect(text.contains { $0.hasSuffix("+ @1=null, @2=NULL") })
    }
}
