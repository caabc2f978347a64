import Common

/// The answer to a query that gives rows: values as text, nil for NULL.
public struct ResultSet: Hashable, Sendable {
    public var columns: [ColumnDefinition]
    /// Each with as many values as there are columns.
    public var rows: [[[UInt8]?]]
    /// The number of warnings that the server has reported with the last row.
    package var warningCount: UInt16 = 0

    public init(columns: [ColumnDefinition], rows: [[[UInt8]?]] = []) {
        self.columns = columns
        self.rows = rows
    }

    /// A value as text; nil for NULL and outside the result.
    public func text(row: Int, column: Int) -> String? {
        guard rows.indices.contains(row), rows[row].indices.contains(column), let bytes = rows[row][column] else { return nil }
        return String(decoding: bytes, as: UTF8.self)
    }

    /// A value by its column's name, in upper or lower case; nil for NULL and outside the result.
    public func text(row: Int, column name: String) -> String? {
        // The status of a replica is searched for dozens of columns every second, so few names are compared.
        let (wanted, isASCII) = (name.lowercased(), name.utf8.allSatisfy { $0 < 0x80 })
        let column = columns.indices.first { index in
            let own = columns[index].name
            return (!isASCII || own.utf8.count == name.utf8.count) && (own == name || own.lowercased() == wanted)
        }
        return column.flatMap { text(row: row, column: $0) }
    }
}

/// Writes result sets: the number of columns, their definitions, rows, and an end.
///
///     var encoder = ResultSetEncoder(columns: [.text("Variable_name"), .text("Value")], capabilities: capabilities, into: &writer)
///     encoder.append([name, value], into: &writer)
///     encoder.finish(into: &writer)
///
/// Format: "Protocol::Text Resultset" in the MySQL source documentation (COM_QUERY Response).
public struct ResultSetEncoder: Sendable {
    /// The byte for NULL. It is in the place of the value's length.
    static let null: UInt8 = 0xfb

    private let columnCount: Int
    private let capabilities: CapabilityFlags
    private let status: StatusFlags
    private var row: [UInt8] = []

    /// Writes the number of columns and their definitions.
    ///
    /// - Precondition: there is at least one column.
    public init(
        columns: [ColumnDefinition], capabilities: CapabilityFlags, status: StatusFlags = .autocommit, into writer: inout PacketWriter
    ) {
        precondition(!columns.isEmpty)
        columnCount = columns.count
        self.capabilities = capabilities
        self.status = status
        var count: [UInt8] = []
        count.append(lengthEncoded: UInt64(columns.count))
        writer.append(count)
        for column in columns { writer.append(column.encoded()) }
        if !capabilities.contains(.deprecateEOF) { finish(into: &writer) }
    }

    /// - Precondition: there are as many values as columns.
    public mutating func append(_ values: [[UInt8]?], into writer: inout PacketWriter) {
        precondition(values.count == columnCount)
        row.removeAll(keepingCapacity: true)
        for value in values {
            if let value { row.append(lengthEncoded: value) } else { row.append(Self.null) }
        }
        writer.append(row)
    }

    /// Writes the packet that ends the rows.
    public func finish(into writer: inout PacketWriter) {
        writer.append(EOFPacket(status: status).encoded(for: capabilities))
    }
}

/// The answer to COM_STMT_PREPARE. It does not describe the columns of the result. Each execution does that, as for SHOW in MySQL.
///
/// Format: COM_STMT_PREPARE Response in the MySQL source documentation.
public struct PreparedStatementResponse: Hashable, Sendable {
    public var id: UInt32
    public var parameterCount: UInt16

    public init(id: UInt32, parameterCount: UInt16) {
        self.id = id
        self.parameterCount = parameterCount
    }

    fileprivate func encoded() -> [UInt8] {
        var output = [OKPacket.header]
        output.append(littleEndian: id)
        // Columns.
        output.append(littleEndian: UInt16(0))
        output.append(littleEndian: parameterCount)
        output.append(0)
        // Warnings.
        output.append(littleEndian: UInt16(0))
        return output
    }
}

extension PacketWriter {
    /// Appends the answer to COM_STMT_PREPARE, with a definition for each parameter.
    public mutating func append(_ response: PreparedStatementResponse, capabilities: CapabilityFlags) {
        append(response.encoded())
        guard response.parameterCount > 0 else { return }
        for _ in 0..<response.parameterCount { append(ColumnDefinition.text("?").encoded()) }
        if !capabilities.contains(.deprecateEOF) { append(EOFPacket(status: .autocommit).encoded(for: capabilities)) }
    }

    /// Appends a whole result set in the format for prepared statements: integers have 8 bytes, and all other values are text.
    ///
    /// Format: "Binary Protocol Resultset" in the MySQL source documentation.
    public mutating func appendBinary(_ result: ResultSet, capabilities: CapabilityFlags) {
        let encoder = ResultSetEncoder(columns: result.columns, capabilities: capabilities, into: &self)
        /// The number of unused bits at the beginning of the NULL bitmap.
        let reservedBits = 2
        for values in result.rows {
            var row = [OKPacket.header] + [UInt8](repeating: 0, count: (values.count + 7 + reservedBits) / 8)
            for (index, value) in values.enumerated() {
                guard let value else {
                    row[1 + (index + reservedBits) / 8] |= 1 << UInt8((index + reservedBits) % 8)
                    continue
                }
                if result.columns[index].type == .longLong {
                    let text = String(decoding: value, as: UTF8.self)
                    row.append(littleEndian: UInt64(text) ?? Int64(text).map(UInt64.init(bitPattern:)) ?? 0)
                } else {
                    row.append(lengthEncoded: value)
                }
            }
            append(row)
        }
        encoder.finish(into: &self)
    }

    /// Appends a whole result set.
    public mutating func append(_ result: ResultSet, capabilities: CapabilityFlags) {
        var encoder = ResultSetEncoder(columns: result.columns, capabilities: capabilities, into: &self)
        for row in result.rows { encoder.append(row, into: &self) }
        encoder.finish(into: &self)
    }
}
