/// A committed change of one row, from a ``RowChangeReader``.
///
/// Later releases may add properties. They do not add cases to ``Kind`` or ``Value``.
public struct RowChange: Hashable, Sendable {
    public enum Kind: Hashable, Sendable {
        case insert, update, delete
    }

    /// The value of one column.
    ///
    /// A binlog has signs, character sets and labels only if the server logs them: all of them with `binlog_row_metadata=FULL`, signs and
    /// character sets with MINIMAL (the default since MySQL 8.0), and none on MySQL 5.7 and with MariaDB's default. Nothing is guessed.
    public enum Value: Hashable, Sendable {
        /// The binlog does not have this column of the row, because `binlog_row_image` was not FULL. After an update, it usually means
        /// that the column has not changed.
        case absent
        /// SQL's NULL.
        case null
        /// An integer, BIT or YEAR. Also the number of an ENUM, or the bits of a SET, if the binlog does not have the labels.
        case integer(Int128)
        /// An integer whose highest bit is set, if the binlog does not show whether its column is unsigned.
        case integerOfUnknownSign(ifSigned: Int64, ifUnsigned: UInt64)
        /// A FLOAT or DOUBLE.
        case double(Double)
        /// A DECIMAL with all of its digits: `-12.50`.
        case decimal(String)
        /// Text, or the labels of an ENUM or SET. MariaDB's JSON is text, too.
        case text(String)
        /// A binary string, geometry or vector. Also text if the binlog does not name its character set, and any value that is not valid
        /// for its type.
        case bytes([UInt8])
        /// A DATE, TIME, DATETIME or TIMESTAMP as MySQL prints it: `2026-11-21 08:00:00.250`. A TIMESTAMP is in UTC.
        case temporal(String)
        /// The text of a whole JSON document, also after a partial update (`binlog_row_value_options=PARTIAL_JSON`).
        case json(String)
        /// A partial update of a document that the binlog does not have, as JSON: `{"changes":[{"op":"replace","path":"$.a","value":1}]}`.
        /// `op` is `replace`, `insert` or `remove`.
        case jsonChanges(String)
    }

    /// The GTID of the transaction as its server prints it; nil if it has none. For an XA transaction, it is the GTID of the XA COMMIT.
    public let gtid: String?
    /// When the transaction was committed on the server that wrote it first, in microseconds since 1970. MySQL 5.7 and MariaDB log whole
    /// seconds.
    public let commitMicroseconds: UInt64
    public let database: String
    public let table: String
    /// The name of each column; nil unless `binlog_row_metadata` was FULL.
    public let columnNames: [String]?
    public let kind: Kind
    /// The row before the change, with one value for each column of the table; empty for an insert.
    public let before: [Value]
    /// The row after the change, with one value for each column of the table; empty for a delete.
    public let after: [Value]
}
