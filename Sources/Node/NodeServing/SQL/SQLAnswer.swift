import Common
import MySQLWire

/// What the connection sends, or does, in answer to a statement.
enum SQLAnswer: Hashable, Sendable {
    case ok
    case resultSet(SQLResultSet)
    case error(SQLError)
    /// The facts lack something that takes time to find out: add it, and ask again.
    case needs(SQLNeed)
    /// End that connection, or only what it runs; if it does not exist, the answer is ``SQLError/unknownThread(_:)``, else OK.
    case kill(connectionID: UInt64, queryOnly: Bool)
}

/// The parts of ``SQLFacts`` that are only found out if a statement needs them.
enum SQLNeed: Hashable, Sendable {
    /// ``BinlogFacts/files``.
    case binlogFiles
    /// ``SQLFacts/source``.
    case source
    /// ``SQLFacts/replicas``.
    case replicas
    /// ``SQLFacts/isCaughtUp``.
    case committed
}

struct SQLResultSet: Hashable, Sendable {
    struct Column: Hashable, Sendable {
        enum Kind: Hashable, Sendable {
            /// Sent as MYSQL_TYPE_LONGLONG.
            case integer
            /// Sent as MYSQL_TYPE_VAR_STRING.
            case text
        }

        var name: String
        var kind: Kind

        static func text(_ name: String) -> Column { Column(name: name, kind: .text) }
        static func integer(_ name: String) -> Column { Column(name: name, kind: .integer) }
    }

    var columns: [Column]
    /// Each row has one value for each column. The text protocol sends ``SQLValue/text``.
    var rows: [[SQLValue]]
}
