import Common
import TestSupport
import Testing

@testable import binlog_inspect

@Suite struct LimitTests {
    @Test(
        "a limit ends inside a compressed transaction", arguments: [PrintOptions.Format.text, .json, .history], [1, 2, 5, 100] as [UInt64])
    func compressed(format: PrintOptions.Format, limit: UInt64) throws {
        let head = ScriptedFile().bytes.count
        var inner = ScriptedFile()
        inner.query("BEGIN")
        for _ in 0..<20 {
            inner.table()
            inner.insert([[1]])
        }
        inner.commit()
        let events = inner.bytes.dropFirst(head)
        var fields: [UInt8] = []
        // Not compressed (255), and as long as it is.
        for (number, value) in [(2, 255), (1, UInt64(events.count))] as [(UInt8, UInt64)] {
            var field: [UInt8] = []
            field.append(lengthEncoded: value)
            fields.append(number)
            fields.append(lengthEncoded: field)
        }
        var file = ScriptedFile()
        file.add(.transactionPayload, fields + [0] + events)
        let folder = try TemporaryFolder()
        let shown = try Inspected([try folder.write(file.bytes)], InspectOptions(print: PrintOptions(format: format, limit: limit)))
        #expect(shown.error == nil)
        let count = shown.lines.count { line in
            switch format {
            case .text: !line.hasPrefix("#") && !line.contains("  + ")
            case .json: true
            default: line.contains("  insert ")
            }
        }
        // In addition to 20 rows, json has a commit, and text has the description, the payload, its BEGIN, its tables and its end.
        #expect(count == min(Int(limit), format == .text ? 44 : format == .json ? 21 : 20))
    }
}
