import BinlogInput
import Common

/// Near a change of the clocks, a row is changed in a fixed offset that fits its first TIMESTAMP in the binlog. A second one, or one
/// from a later UPDATE or ALTER TABLE, may have another offset. The server would then compute wrong index entries and generated columns, without
/// an error.
enum OffsetStop {
    /// Appends a ``ScriptStop`` for that case. It belongs between the row's setting of the zone and its statement.
    ///
    /// - Parameter stamped: The columns that the statement sets to the present time.
    static func append(
        for row: borrowing RowReader, _ table: UndoTable, in session: SessionZone, stamped: [Int] = [], _ writer: inout ValueWriter,
        into sink: inout ByteSink
    ) {
        // Without a key, only a row with the binlog's values is found.
        guard let zone = session.replacedZone, row.event.hasAfter, table.isFoundByKey else { return }
        sink.append(contentsOf: ScriptStop.head)
        sink.append(utf8: "@@time_zone<>\(zone) AND EXISTS(SELECT 1 FROM ")
        sink.append(contentsOf: table.quotedName)
        sink.append(" WHERE ")
        SQLOutput.writeCondition(on: table.conditionColumns, table.conditionLabels, isFirst: true, row, table, &writer, into: &sink)
        sink.append(" AND (0")
        // The check of generated columns after the statement does not find a row that has changed since.
        let keepsResults = table.map.columns.contains { $0.use.contains(.keptResult) }
        for (index, column) in table.map.columns.enumerated()
        where column.isTimestamp && column.use.contains(.zoned) && table.isNamed[index] {
            let name = String(decoding: table.names[index], as: UTF8.self)
            if stamped.contains(index) { sink.append(utf8: " OR NOW()<>CONVERT_TZ(NOW(),@@time_zone,\(zone))") }
            if keepsResults, let place = row.beforeIndex(of: index), let seconds = row.before(place).secondsSince1970, seconds > 0 {
                sink.append(utf8: " OR FROM_UNIXTIME(\(seconds))<>CONVERT_TZ(FROM_UNIXTIME(\(seconds)),@@time_zone,\(zone))")
            }
            sink.append(utf8: " OR UNIX_TIMESTAMP(\(name))>0 AND \(name)<>CONVERT_TZ(\(name),@@time_zone,\(zone))")
            guard table.afterIndices[index] >= 0 || table.beforeIndices[index] >= 0 else { continue }
            sink.append(utf8: " AND NOT(\(name)<=>")
            SQLOutput.write(index, row, table, &writer, into: &sink)
            sink.append(")")
        }
        sink.append("))")
        sink.append(
            contentsOf: ScriptStop.end(
                "a row of \(TableName(table.map).quoted) has or would get a TIMESTAMP with another offset; leave it out with --where")
        )
    }
}
