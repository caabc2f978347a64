import Common

/// A command that a client sends after its login.
///
///     switch try ClientCommand(decoding: payload) {
///     case .query(let text): …
///     case .binlogDumpGTID(let request): …
///     case .unsupported: reply(ErrorPacket(.unknownCommand, "Unknown command"))
///     }
///
/// Formats: "Text Protocol", "Utility Commands" and "Replication Protocol" in the MySQL source documentation. The commands have no query
/// attributes, because Kingbus never sets CLIENT_QUERY_ATTRIBUTES.
public enum ClientCommand: Hashable, Sendable {
    case quit
    case initDatabase([UInt8])
    /// SQL, in the connection's character set.
    case query([UInt8])
    case statistics
    case processKill(UInt32)
    case ping
    case setOption(UInt16)
    case resetConnection
    case registerReplica(RegisterReplicaCommand)
    /// SQL with `?` for values.
    case statementPrepare([UInt8])
    /// The statement's id, and the bytes of a ``StatementExecuteCommand``. They can be decoded only with the prepared statement.
    case statementExecute(UInt32, [UInt8])
    /// A part of a parameter's value. The server does not answer this command or ``statementClose(_:)``.
    case statementSendLongData(UInt32)
    case statementClose(UInt32)
    case statementReset(UInt32)
    case binlogDump(BinlogDumpCommand)
    case binlogDumpGTID(BinlogDumpGTIDCommand)
    /// The first byte of a command that is not supported. MySQL answers an unknown command with error 1047.
    case unsupported(UInt8)

    /// - Parameter payload: one whole payload.
    /// - Throws: ``CodecError`` if the payload is empty or ends early. Bytes after a command are ignored, as in mysqld.
    public init(decoding payload: RawSpan) throws(CodecError) {
        var reader = ByteReader(payload)
        let byte = try reader.uint8()
        switch CommandByte(rawValue: byte) {
        case .quit: self = .quit
        case .initDatabase: self = .initDatabase(reader.rest().array)
        case .query: self = .query(reader.rest().array)
        case .statistics: self = .statistics
        case .processKill: self = .processKill(try reader.uint32())
        case .ping: self = .ping
        case .setOption: self = .setOption(try reader.uint16())
        case .resetConnection: self = .resetConnection
        case .registerReplica: self = .registerReplica(try RegisterReplicaCommand(reading: &reader))
        case .binlogDump: self = .binlogDump(try BinlogDumpCommand(reading: &reader))
        case .binlogDumpGTID: self = .binlogDumpGTID(try BinlogDumpGTIDCommand(reading: &reader))
        case .statementPrepare: self = .statementPrepare(reader.rest().array)
        case .statementExecute: self = .statementExecute(try reader.uint32(), reader.rest().array)
        case .statementSendLongData: self = .statementSendLongData(try reader.uint32())
        case .statementClose: self = .statementClose(try reader.uint32())
        case .statementReset: self = .statementReset(try reader.uint32())
        case .fieldList, .debug, .changeUser, nil: self = .unsupported(byte)
        }
    }

    /// The payload.
    public func encoded() -> [UInt8] {
        switch self {
        case .quit: return [CommandByte.quit.rawValue]
        case .initDatabase(let name): return [CommandByte.initDatabase.rawValue] + name
        case .query(let text): return [CommandByte.query.rawValue] + text
        case .statistics: return [CommandByte.statistics.rawValue]
        case .ping: return [CommandByte.ping.rawValue]
        case .resetConnection: return [CommandByte.resetConnection.rawValue]
        case .unsupported(let byte): return [byte]
        case .processKill(let connectionID):
            var output = [CommandByte.processKill.rawValue]
            output.append(littleEndian: connectionID)
            return output
        case .setOption(let option):
            var output = [CommandByte.setOption.rawValue]
            output.append(littleEndian: option)
            return output
        case .statementPrepare(let text): return [CommandByte.statementPrepare.rawValue] + text
        case .statementExecute(let id, let rest): return Self.encoded(.statementExecute, id) + rest
        case .statementSendLongData(let id): return Self.encoded(.statementSendLongData, id)
        case .statementClose(let id): return Self.encoded(.statementClose, id)
        case .statementReset(let id): return Self.encoded(.statementReset, id)
        case .registerReplica(let command): return command.encoded()
        case .binlogDump(let command): return command.encoded()
        case .binlogDumpGTID(let command): return command.encoded()
        }
    }

    private static func encoded(_ command: CommandByte, _ statement: UInt32) -> [UInt8] {
        var output = [command.rawValue]
        output.append(littleEndian: statement)
        return output
    }
}
