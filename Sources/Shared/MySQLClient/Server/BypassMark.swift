import Common
import LogFormat
import MySQLWire

/// The sign of a bypass at a server: a comment at the end of the variable `init_replica`, saved with `SET PERSIST`.
///
/// That works under `super_read_only`, makes no GTID, and survives a crash. Set and remove it only with the ``TaskLock``.
///
///     /* kingbus_bypass id=8f1c primary=3e11fa47-71ca-11e1-9e33-c80aa9429562 first=24 since=1767225600 until=1767232800 saved=no reason= by=ann */
package struct BypassMark: Hashable, Sendable {
    /// A mark begins with this, also in the file `mysqld-auto.cnf` of a server that does not run.
    package static let word: String = "kingbus_bypass"
    static let variable = "init_replica"
    /// An older server has no mark.
    static let firstRelease = ServerVersion(8, 0, 26)
    private static let (beginning, end) = ("/* \(word) ", " */")

    package var record: BypassRecord
    /// The variable's value without the mark.
    var formerText = ""
    /// Whether that value is to stay saved. Otherwise it comes from my.cnf, or is the default.
    var wasSaved = false

    package init(_ record: BypassRecord) { self.record = record }

    /// Nil if the value of the variable has no mark.
    package init?(parsing text: String) {
        guard !text.isEmpty, let start = text.firstRange(of: Self.beginning), let end = text[start.upperBound...].firstRange(of: Self.end)
        else {
            return nil
        }
        var fields: [Substring: Substring] = [:]
        for field in text[start.upperBound..<end.lowerBound].split(separator: " ") {
            let name = field.prefix { $0 != "=" }
            fields[name] = field.dropFirst(name.count + 1)
        }
        guard let id = fields["id"].flatMap({ UInt64($0, radix: 16) }),
            let primary = try? SourceID(parsing: String(fields["primary"] ?? ""))
        else { return nil }
        func number(_ name: Substring) -> UInt64 { fields[name].flatMap { UInt64($0) } ?? 0 }
        // Anybody with SYSTEM_VARIABLES_ADMIN can write any number here, and every node prints it as a date.
        func time(_ name: Substring) -> UInt64 { min(number(name), UInt64(UInt32.max)) }
        func words(_ name: Substring) -> String {
            TerminalText.escaped(fields[name].flatMap(PercentCoding.decoded) ?? "", upTo: Maintenance.maxReasonBytes)
        }
        record = BypassRecord(id: id, primaryUUID: "\(primary)")
        (record.firstNumber, record.since, record.until) = (max(number("first"), 1), time("since"), time("until"))
        (record.reason, record.author) = (words("reason"), words("by"))
        (formerText, wasSaved) = (String(text[..<start.lowerBound] + text[end.upperBound...]), fields["saved"] == "yes")
    }

    /// The value of the variable.
    package var text: String {
        let fields: [String] = [
            "id=\(String(record.id, radix: 16))", "primary=\(record.primaryUUID)", "first=\(record.firstNumber)", "since=\(record.since)",
            "until=\(record.until)", "saved=\(wasSaved ? "yes" : "no")", "reason=\(PercentCoding.encoded(record.reason))",
            "by=\(PercentCoding.encoded(record.author))",
        ]
        return formerText + Self.beginning + fields.joined(separator: " ") + Self.end
    }

    /// Asks a server for its mark; nil if it has none. MySQL looks up no privilege for that.
    package static func read(at connection: MySQLConnection) throws(ClientError) -> BypassMark? {
        BypassMark(parsing: try value(at: connection))
    }

    private static func value(at connection: MySQLConnection) throws(ClientError) -> String {
        let release = ServerVersion(parsing: connection.serverVersion)
        guard !release.isMariaDB, release >= firstRelease else { return "" }
        let rows = try connection.query("SELECT @@GLOBAL.\(variable) LIMIT 1")
        return rows.rows.isEmpty ? "" : rows.text(row: 0, column: 0) ?? ""
    }

    /// The statement that gives a server the mark of a bypass, in place of an earlier one. The rest of the variable stays.
    package static func statement(setting record: BypassRecord, at connection: MySQLConnection) throws(ClientError) -> String {
        let present = try value(at: connection)
        var mark = BypassMark(parsing: present) ?? BypassMark(record)
        if !present.isEmpty, BypassMark(parsing: present) == nil {
            // The time limit ends the wait behind a GRANT. Without an answer, the value stays saved.
            let answer = try connection.answer(
                to: "SELECT /*+ MAX_EXECUTION_TIME(200) */ 1 FROM performance_schema.variables_info "
                    + "WHERE VARIABLE_NAME IN ('\(variable)', 'init_slave') AND VARIABLE_SOURCE IN ('PERSISTED', 'DYNAMIC')")
            (mark.formerText, mark.wasSaved) = (present, true)
            if case .rows(let result) = answer { mark.wasSaved = !result.rows.isEmpty }
        }
        mark.record = record
        return "SET PERSIST \(variable) = \(SQLText.quoted(mark.text))"
    }

    /// The statements that remove it. The server shows it until the last one, so they are repeated after an interruption.
    package var removal: [String] {
        let former = "\(Self.variable) = \(SQLText.quoted(formerText))"
        guard !wasSaved else { return ["SET PERSIST \(former)"] }
        return [Self.variable, "init_slave"].map { "RESET PERSIST IF EXISTS \($0)" } + ["SET GLOBAL \(former)"]
    }
}
