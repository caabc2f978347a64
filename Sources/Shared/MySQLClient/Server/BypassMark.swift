import Common
import LogFormat
import MySQLWire

/// The sign of a bypass at a server; one of its ``ServerMarks``.
///
///     /* kingbus_bypass id=8f1c primary=3e11fa47-71ca-11e1-9e33-c80aa9429562 first=24 since=1767225600 until=1767232800 reason= by=ann saved=no */
package struct BypassMark: Hashable, Sendable {
    /// A mark begins with this, also in the file `mysqld-auto.cnf` of a server that does not run.
    package static let word: String = "kingbus_bypass"

    package var record: BypassRecord

    package init(_ record: BypassRecord) { self.record = record }

    init?(_ fields: MarkFields) {
        guard let id = fields["id"].flatMap({ UInt64($0, radix: 16) }), let primary = fields.uuid("primary") else { return nil }
        func number(_ name: Substring) -> UInt64 { fields[name].flatMap { UInt64($0) } ?? 0 }
        // Anybody with SYSTEM_VARIABLES_ADMIN can write any number here, and every node prints it as a date.
        func time(_ name: Substring) -> UInt64 { min(number(name), UInt64(UInt32.max)) }
        func words(_ name: Substring) -> String {
            TerminalText.escaped(fields[name].flatMap(PercentCoding.decoded) ?? "", upTo: Maintenance.maxReasonBytes)
        }
        record = BypassRecord(id: id, primaryUUID: "\(primary)")
        (record.firstNumber, record.since, record.until) = (max(number("first"), 1), time("since"), time("until"))
        (record.reason, record.author) = (words("reason"), words("by"))
    }

    var fields: [String] {
        [
            "id=\(String(record.id, radix: 16))", "primary=\(record.primaryUUID)", "first=\(record.firstNumber)", "since=\(record.since)",
            "until=\(record.until)", "reason=\(PercentCoding.encoded(record.reason))", "by=\(PercentCoding.encoded(record.author))",
        ]
    }

    /// The statement that gives a server the mark of a bypass, in place of an earlier one. The rest of the variable stays.
    package static func statement(setting record: BypassRecord, at connection: MySQLConnection) throws(ClientError) -> String {
        var marks = try ServerMarks(toChangeAt: connection)
        marks.bypass = BypassMark(record)
        return marks.persistingStatement
    }
}
