import Common

/// Reads the answer to one COM_QUERY on the client's side, payload by payload.
///
///     var response = QueryResponse(capabilities: handshake.capabilities)
///     switch response.receive(payload) {
///     case .wait: break
///     case .rows(let result): …
///     case .ok(let packet): …
///     case .error(let packet): …
///     case .fail(let error): close
///     }
///
/// The whole result is in memory, so its size is limited. Use it for small queries, such as those before a dump.
public struct QueryResponse: Sendable {
    public enum State: Hashable, Sendable {
        case awaitingHeader
        /// The next payload is a column definition; `left` ones are still to come.
        case awaitingColumns(left: Int)
        /// Without CLIENT_DEPRECATE_EOF, an EOF packet ends the column definitions.
        case awaitingColumnsEnd
        case awaitingRows
        case done
        case failed
    }

    /// The state of the query after a payload.
    public enum Action: Hashable, Sendable {
        case wait
        case ok(OKPacket)
        case rows(ResultSet)
        /// The server refused the query. The connection can still be used.
        case error(ErrorPacket)
        /// The answer is not valid or not supported. The connection can no longer be used.
        case fail(CodecError)
    }

    /// The most columns a table or result has in MySQL, MAX_FIELDS in `sql/sql_const.h`.
    public static let maxColumns = 4096
    /// First byte of a request for a local file of the client, for LOAD DATA LOCAL.
    private static let localInfileHeader: UInt8 = 0xfb

    public private(set) var state = State.awaitingHeader
    private let capabilities: CapabilityFlags
    private let maxResultBytes: Int
    private var resultBytes = 0
    private var result = ResultSet(columns: [])

    /// - Parameters:
    ///   - capabilities: those that both sides have set.
    ///   - maxResultBytes: a larger answer fails, so that a server cannot fill our memory.
    public init(capabilities: CapabilityFlags, maxResultBytes: Int = 64 << 20) {
        self.capabilities = capabilities
        self.maxResultBytes = maxResultBytes
    }

    /// Takes in the next payload of the answer.
    public mutating func receive(_ payload: RawSpan) -> Action {
        do {
            return try react(to: payload)
        } catch {
            state = .failed
            return .fail(error)
        }
    }

    /// Removes the row that was received last from the answer; nil if it has none. If each row is taken, the limit is for one row.
    package mutating func takeRow() -> [[UInt8]?]? {
        guard let row = result.rows.popLast() else { return nil }
        resultBytes = 0
        return row
    }

    private mutating func react(to payload: RawSpan) throws(CodecError) -> Action {
        guard payload.byteCount > 0 else { throw CodecError(.truncated, at: 0, "the query response contains an empty packet") }
        if state != .done, state != .failed, payload.byte(at: 0) == ErrorPacket.header {
            let packet = try ErrorPacket(decoding: payload)
            state = .done
            return .error(packet)
        }
        // Each value of a row counts with its memory, too, because a NULL has only one byte on the wire.
        resultBytes += payload.byteCount
        if state == .awaitingRows { resultBytes += result.columns.count * MemoryLayout<[UInt8]?>.size }
        guard resultBytes <= maxResultBytes else {
            throw CodecError(.unsupported, at: 0, "the query response exceeds \(maxResultBytes) bytes")
        }
        switch state {
        case .awaitingHeader: return try receiveHeader(payload)
        case .awaitingColumns(let left):
            result.columns.append(try ColumnDefinition(decoding: payload))
            let followed: State = capabilities.contains(.deprecateEOF) ? .awaitingRows : .awaitingColumnsEnd
            state = left > 1 ? .awaitingColumns(left: left - 1) : followed
            return .wait
        case .awaitingColumnsEnd:
            _ = try EOFPacket(decoding: payload, capabilities: capabilities)
            state = .awaitingRows
            return .wait
        case .awaitingRows: return try receiveRow(payload)
        case .done, .failed: throw CodecError(.invalid, at: 0, "unexpected packet after the end of the query response")
        }
    }

    private mutating func receiveHeader(_ payload: RawSpan) throws(CodecError) -> Action {
        switch payload.byte(at: 0) {
        case OKPacket.header:
            let packet = try OKPacket(decoding: payload, capabilities: capabilities)
            try end(packet.status)
            return .ok(packet)
        case Self.localInfileHeader:
            throw CodecError(.unsupported, at: 0, "the server requests a local file (LOAD DATA LOCAL)")
        default:
            var reader = ByteReader(payload)
            let count = try reader.lengthEncodedInteger()
            guard count > 0, count <= Self.maxColumns, reader.isAtEnd else {
                throw CodecError(.invalid, at: 0, "invalid column count \(count) in the query response")
            }
            state = .awaitingColumns(left: Int(count))
            return .wait
        }
    }

    private mutating func receiveRow(_ payload: RawSpan) throws(CodecError) -> Action {
        if EOFPacket.isEOF(payload, capabilities: capabilities) {
            let packet = try EOFPacket(decoding: payload, capabilities: capabilities)
            try end(packet.status)
            result.warningCount = packet.warnings
            return .rows(result)
        }
        var reader = ByteReader(payload)
        var row: [[UInt8]?] = []
        row.reserveCapacity(result.columns.count)
        for _ in result.columns {
            if reader.remaining > 0, payload.byte(at: reader.offset) == ResultSetEncoder.null {
                try reader.skip(1)
                row.append(nil)
            } else {
                row.append(try reader.lengthEncodedBytes().array)
            }
        }
        guard reader.isAtEnd else {
            throw CodecError(.invalid, at: reader.offset, "a row has more than \(result.columns.count) values")
        }
        result.rows.append(row)
        return .wait
    }

    private mutating func end(_ status: StatusFlags) throws(CodecError) {
        guard !status.contains(.moreResultsExist) else {
            throw CodecError(.unsupported, at: 0, "the server announced an unexpected second result set")
        }
        state = .done
    }
}
