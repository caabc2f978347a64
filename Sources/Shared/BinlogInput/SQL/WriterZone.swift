import Common

/// The time zone in which rows were written. A server computes generated columns, functional indexes and CHECK constraints in the time
/// zone of the session, and a row image does not say which one that was. So SQL changes such tables in this zone, and not in UTC.
package struct WriterZone: Hashable, Sendable {
    /// The zone as an SQL expression.
    fileprivate let expression: String
    /// Whether it is an offset, which is the same at all times.
    private let isFixed: Bool

    /// The zone with which sessions begin on the server that executes the SQL.
    package static let serverDefault = WriterZone(expression: "@@GLOBAL.time_zone", isFixed: false)
    package static let utc = WriterZone(expression: "'+00:00'", isFixed: true)

    private init(expression: String, isFixed: Bool) {
        self.expression = expression
        self.isFixed = isFixed
    }

    /// - Parameter name: A value for the variable `time_zone`: `+08:00`, `Europe/Berlin`, `SYSTEM`.
    /// - Returns: Nil if no zone can have this name.
    package init?(name: String) {
        guard name.wholeMatch(of: #/[+-][0-9]{1,2}:[0-9]{2}|[A-Za-z][A-Za-z0-9_/+-]*/#) != nil else { return nil }
        self.init(expression: "'\(name)'", isFixed: name.contains(":"))
    }

    /// The statement that gives a session this zone.
    package var setting: String { "SET @@SESSION.time_zone=\(expression)" }

    /// Whether each row needs a setting of its own.
    fileprivate var variesByRow: Bool { !isFixed }

    /// No zone turns its clocks back by more.
    private static let maxShiftHours = 2

    /// Appends the statement that sets the zone for a row, without a semicolon.
    ///
    /// If a zone turns its clocks back, two instants have the same local time, and a server stores the first one. So a row with a
    /// TIMESTAMP near such a change gets a fixed offset: the one that the zone has at the row's first TIMESTAMP.
    ///
    /// If expressions also read a TIMESTAMP with another offset, the fixed one is wrong for it. Then the row keeps the zone, unless it needs
    /// the second instant of a local time. In that case an index could be damaged unnoticed, so the setting for such a table fails.
    fileprivate func appendSetting(for instants: [RowInstant], _ table: ZonedTable, to sink: inout ByteSink) {
        guard variesByRow, let first = instants.first?.seconds else { return sink.append(utf8: setting) }
        let shift = UInt64(Self.maxShiftHours * 3600)
        sink.append("SET @@SESSION.time_zone=IF(")
        for (index, instant) in instants.lazy.map(\.seconds).enumerated() {
            if index > 0 { sink.append(" OR ") }
            append(localTimeAt: max(instant, shift + 1) - shift, to: &sink)
            sink.append("+INTERVAL ")
            sink.append(decimal: Int64(2 * Self.maxShiftHours))
            sink.append(" HOUR>")
            append(localTimeAt: max(instant, shift + 1) + shift, to: &sink)
        }
        sink.append(",")
        if instants.dropFirst().contains(where: \.isZoned) {
            appendChoice(for: instants, table, to: &sink)
        } else {
            appendFixedZone(at: first, to: &sink)
        }
        sink.append(",")
        sink.append(utf8: expression)
        sink.append(")")
    }

    /// Appends an expression for the zone of a row in which expressions read several instants.
    private func appendChoice(for instants: [RowInstant], _ table: ZonedTable, to sink: inout ByteSink) {
        let first = instants[0].seconds
        sink.append("CASE WHEN 1")
        for instant in instants.dropFirst() where instant.isZoned {
            sink.append(" AND ")
            appendOffset(at: first, to: &sink)
            sink.append("=")
            appendOffset(at: instant.seconds, to: &sink)
        }
        sink.append(" THEN ")
        appendFixedZone(at: first, to: &sink)
        sink.append(" WHEN 1")
        for instant in instants where instant.isExact {
            sink.append(" AND CONVERT_TZ(")
            append(localTimeAt: instant.seconds, to: &sink)
            sink.append(",")
            sink.append(utf8: expression)
            sink.append(",'+00:00')='")
            sink.append(secondsSince1970: instant.seconds)
            sink.append("'")
        }
        sink.append(" THEN ")
        sink.append(utf8: expression)
        sink.append(" ELSE ")
        // The server's error quotes up to 64 characters of a zone that it does not know.
        if table.hasComputedIndex {
            sink.append("'a row needs two offsets; apply it from a binlog'")
        } else {
            appendFixedZone(at: first, to: &sink)
        }
        sink.append(" END")
    }

    /// Appends an expression for the offset at an instant, as a value for `time_zone`.
    private func appendFixedZone(at instant: UInt64, to sink: inout ByteSink) {
        // TIME_FORMAT writes the sign of a negative time before everything else.
        sink.append("REPLACE(TIME_FORMAT(")
        appendOffset(at: instant, to: &sink)
        sink.append(",'+%H:%i'),'-+','-')")
    }

    /// Appends an expression for the zone's offset from UTC, as a TIME.
    ///
    /// - Parameter instant: Seconds since 1970; not 0.
    package func appendOffset(at instant: UInt64, to sink: inout ByteSink) {
        sink.append("TIMEDIFF(")
        append(localTimeAt: instant, to: &sink)
        sink.append(",'")
        sink.append(secondsSince1970: instant)
        sink.append("')")
    }

    private func append(localTimeAt instant: UInt64, to sink: inout ByteSink) {
        sink.append("CONVERT_TZ('")
        sink.append(secondsSince1970: instant)
        sink.append("','+00:00',")
        sink.append(utf8: expression)
        sink.append(")")
    }
}

/// The time zone of a session that changes rows. It begins as UTC.
package struct SessionZone {
    private let writers: WriterZone
    /// Nil if it may be an offset that was chosen for a row.
    private var current: WriterZone? = .utc { didSet { isUTC = current == .utc } }
    /// The same as `current == .utc`. This is checked for every event, and comparing strings would take long.
    private var isUTC = true
    private var instants: [RowInstant] = []

    package init(writers: WriterZone) { self.writers = writers }

    /// The writers' zone as an SQL expression, if the session may have an offset in its place; otherwise nil.
    package var replacedZone: String? { current == nil ? writers.expression : nil }

    /// Notes that other SQL has set the zone to UTC.
    package mutating func reset() { if !isUTC { current = .utc } }

    /// The statement that sets the zone to that of the writers, or to UTC; nil if the session has it.
    package mutating func setting(isWriters: Bool) -> String? {
        if isUTC, !isWriters { return nil }
        let wanted = isWriters ? writers : .utc
        guard current != wanted else { return nil }
        current = wanted
        return wanted.setting
    }

    /// Appends the statement that sets the zone for a row, without a semicolon.
    ///
    /// - Parameter isNearChange: Whether a zone may change its offset near an instant, in seconds since 1970.
    /// - Returns: False if the session has the zone, and nothing was appended.
    package mutating func appendSetting(
        for row: borrowing RowReader, _ table: ZonedTable, into sink: inout ByteSink,
        isNearChange: (UInt64, WriterZone) -> Bool = { _, _ in true }
    ) -> Bool {
        instants.removeAll(keepingCapacity: true)
        if writers.variesByRow { table.appendInstants(of: row, to: &instants) }
        if !instants.contains(where: { [writers] in isNearChange($0.seconds, writers) }) { instants.removeAll(keepingCapacity: true) }
        guard !instants.isEmpty || current != writers else { return false }
        writers.appendSetting(for: instants, table, to: &sink)
        current = instants.isEmpty ? writers : nil
        return true
    }
}
