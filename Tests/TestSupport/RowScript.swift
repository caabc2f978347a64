import Common

/// A table of one row, put together byte by byte.
package struct RowScript {
    /// A column: its type, its part of the metadata block, and the bytes of its value; nil for NULL.
    package struct Column {
        package var type: ColumnType
        package var metadata: [UInt8] = []
        package var value: [UInt8]?
        package var collation: UInt64?
        package var isUnsigned: Bool?
        package var labels: [[UInt8]] = []
        package var fractionDigits = 0

        package init(
            type: ColumnType, metadata: [UInt8] = [], value: [UInt8]? = nil, collation: UInt64? = nil, isUnsigned: Bool? = nil,
            labels: [[UInt8]] = [], fractionDigits: Int = 0
        ) {
            (self.type, self.metadata, self.value, self.collation) = (type, metadata, value, collation)
            (self.isUnsigned, self.labels, self.fractionDigits) = (isUnsigned, labels, fractionDigits)
        }

        /// A JSON document that is one number.
        package static func json(_ number: Double) -> Column {
            var value: [UInt8] = [9, 0, 0, 0, 0x0b]
            value.append(littleEndian: number.bitPattern)
            return Column(type: .json, metadata: [4], value: value)
        }
    }

    package static let format = FormatDescriptionEvent(
        serverVersion: "9.7.4", postHeaderLengths: FormatDescriptionEvent.currentPostHeaderLengths, checksum: .crc32)

    package static func tableMap(_ columns: [Column], optional: [UInt8] = []) -> [UInt8] {
        EventEnvelope(serverID: 1, checksum: .crc32).table(
            7, "d", "t", types: columns.map(\.type.rawValue), metadata: columns.flatMap(\.metadata), optional: optional)
    }

    package static func insert(_ columns: [Column]) -> [UInt8] {
        var body: [UInt8] = [7, 0, 0, 0, 0, 0, 1, 0, 2, 0]
        body.append(lengthEncoded: UInt64(columns.count))
        body += [UInt8](repeating: 0xff, count: (columns.count + 7) / 8)
        var nulls = [UInt8](repeating: 0, count: (columns.count + 7) / 8)
        for (index, column) in columns.enumerated() where column.value == nil { nulls[index / 8] |= 1 << UInt8(index % 8) }
        body += nulls + columns.flatMap { $0.value ?? [] }
        return EventEnvelope(serverID: 1, checksum: .crc32).event(.writeRows, body)
    }

    /// What a writer makes of each column's value.
    package static func write(
        _ columns: [Column], as format: ValueFormat, writer: consuming ValueWriter = ValueWriter(), namesLabels: Bool = false
    ) throws -> [String] {
        var writer = writer
        var decoder = RowDecoder(format: Self.format, namesLabels: namesLabels)
        try decoder.addTable(tableMap(columns).span.bytes) { table in
            for (index, column) in columns.enumerated() {
                table.columns[index].collation = column.collation
                table.columns[index].isUnsigned = column.isUnsigned
                table.columns[index].labels = column.labels
                table.columns[index].fractionDigits = column.fractionDigits
            }
        }
        let event = insert(columns)
        guard let plan = try decoder.plan(for: event.span.bytes) else { return [] }
        var rows = try decoder.rows(of: event.span.bytes, plan: plan)
        guard try rows.next() else { return [] }
        var texts: [String] = []
        for index in 0..<rows.afterCount {
            var sink = ByteSink()
            writer.write(rows.after(index), as: format, into: &sink)
            texts.append(sink.string)
        }
        guard try !rows.next() else { throw CodecError(.invalid, at: 0, "more than one row") }
        return texts
    }

    /// Text, SQL and JSON of one value.
    package static func write(_ column: Column) throws -> [String] {
        try [ValueFormat.text, .sql, .json].map { try write([column], as: $0)[0] }
    }
}
