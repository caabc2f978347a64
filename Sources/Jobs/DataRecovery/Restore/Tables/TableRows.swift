import Common
import MySQLClient
import MySQLWire
import Terminal

extension TableShape {
    /// A statement gets rows until it has so many bytes. Each is a transaction of its own, so replicas never wait long.
    private static let partBytes = 1 << 20

    /// Reads all rows, and makes INSERT statements of them. It needs memory for one statement.
    ///
    /// - Parameters:
    ///   - maxBytes: the limit for a statement. Only one with a single row can be longer.
    ///   - take: gets each statement, without a semicolon. After its error, the session is closed.
    /// - Returns: the number of rows.
    func copyRows(
        from session: MySQLSession, as copy: TableName, maxBytes: Int = .max, take: (RawSpan) throws(ToolError) -> Void
    ) throws(ToolError) -> UInt64 {
        let select = Array("SELECT \(columns.isEmpty ? "0" : columns.map(\.copied).joined(separator: ", ")) FROM \(name.quoted)".utf8)
        let insert = "INSERT INTO \(copy.quoted) (\(columnList)) VALUES "
        let kinds = columns.map(\.kind)
        var batch = StatementBatch()
        batch.append(select.span.bytes)
        var statement = ByteSink()
        var row = ByteSink()
        var (count, failure) = (UInt64(0), ToolError?.none)
        let meter = ProgressMeter("kingbus-ctl: copying \(name.plain)", of: nil)
        defer { meter?.end() }
        do throws(ClientError) {
            try session.connection.run(batch, streamingFrom: 0) { _, values in
                guard failure == nil else { return }
                row.removeAll(keeping: Self.partBytes)
                Self.append(values, of: kinds, to: &row)
                if statement.count > 0, statement.count + row.count >= min(Self.partBytes, maxBytes) {
                    do throws(ToolError) { try take(statement.bytes) } catch {
                        failure = error
                        session.connection.interrupter.interrupt()
                    }
                    meter?.add(statement.count)
                    statement.removeAll(keeping: 2 * Self.partBytes)
                }
                if statement.count == 0 { statement.append(utf8: insert) } else { statement.append(UInt8(ascii: ",")) }
                statement.append(row)
                count += 1
            } _: { _, answer in
                guard case .refused(let error) = answer else { return }
                failure = failure ?? ToolError(.failure, "\(session.name) cannot read \(name.plain): \(error.message)")
            }
        } catch { throw failure ?? session.error(for: error) }
        if let failure { throw failure }
        if statement.count > 0 { try take(statement.bytes) }
        return count
    }

    /// Appends a row between parentheses.
    static func append(_ values: [[UInt8]?], of kinds: [Column.Kind], to sink: inout ByteSink) {
        sink.append(UInt8(ascii: "("))
        for index in 0..<min(kinds.count, values.count) {
            if index > 0 { sink.append(UInt8(ascii: ",")) }
            guard let value = values[index] else {
                sink.append("NULL")
                continue
            }
            switch kinds[index] {
            case .number, .numbered: sink.append(contentsOf: value)
            case .float:
                sink.append(contentsOf: value)
                // Without an exponent, it would be a DECIMAL, which has no negative zero.
                if !value.contains(UInt8(ascii: "e")) { sink.append("e0") }
            case .time, .json: appendQuoted(value, to: &sink)
            case .bytes:
                sink.append("_binary")
                appendQuoted(value, to: &sink)
            }
        }
        sink.append(UInt8(ascii: ")"))
    }

    /// Also escapes the bytes that the program mysql would change in a file.
    private static func appendQuoted(_ value: [UInt8], to sink: inout ByteSink) {
        sink.append(UInt8(ascii: "'"))
        value.withUnsafeBytes { bytes in
            var start = 0
            for index in bytes.indices {
                let letter: Unicode.Scalar
                switch bytes[index] {
                case 0: letter = "0"
                case 0x0A: letter = "n"
                case 0x0D: letter = "r"
                case 0x1A: letter = "Z"
                case 0x27: letter = "'"
                case 0x5C: letter = "\\"
                default: continue
                }
                sink.append(UnsafeRawBufferPointer(rebasing: bytes[start..<index]))
                sink.append(UInt8(ascii: "\\"))
                sink.append(UInt8(ascii: letter))
                start = index + 1
            }
            sink.append(UnsafeRawBufferPointer(rebasing: bytes[start...]))
        }
        sink.append(UInt8(ascii: "'"))
    }
}
