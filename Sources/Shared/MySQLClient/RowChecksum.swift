/// The SQL with which a server sums up the rows of a table, so that two servers can be compared without sending the rows.
///
///     let hash = RowChecksum.hash(of: [RowChecksum.value("`id`", as: .number), RowChecksum.value("`note`", as: .long)])
///     try connection.query("SELECT \(RowChecksum.countAndSum(of: hash)) FROM shop.orders")
///
/// It adds 60 bits of each row's SHA-256. MySQL 9 has no MD5, and the XOR of CRC-32s stays the same if two rows swap a value.
package enum RowChecksum {
    /// How a value enters the hash of its row.
    package enum Form: Hashable, Sendable {
        /// An exact number, without the zeros of ZEROFILL.
        case number
        /// The text that the server prints for a time.
        case printed
        /// The same for a FLOAT or a DOUBLE, without the sign of zero. A SQL dump loses that.
        case floatingPoint
        /// The stored bytes of a string with a small limit.
        case short
        /// A hash of the stored bytes. They are never copied, so they may exceed `max_allowed_packet`.
        case long
    }

    /// Arguments for ``hash(of:)``. No value looks like NULL, or like a part of its neighbour, and none is compared by a collation.
    package static func value(_ expression: String, as form: Form) -> String {
        switch form {
        case .number: "IFNULL(\(expression) + 0, 'N')"
        case .printed: "IFNULL(CONCAT(\(expression)), 'N')"
        case .floatingPoint: "IF(\(expression) = 0, '0', IFNULL(CONCAT(\(expression)), 'N'))"
        case .short: "IFNULL(LENGTH(\(expression)), 'N'), CAST(\(expression) AS BINARY)"
        case .long: "IFNULL(SHA2(\(expression), 256), 'N')"
        }
    }

    /// The hash of a row, as an unsigned integer.
    package static func hash(of values: [String]) -> String {
        "CAST(CONV(LEFT(SHA2(CONCAT_WS(',', \(values.isEmpty ? "''" : values.joined(separator: ", "))), 256), 15), 16, 10) AS UNSIGNED)"
    }

    /// Two columns: the number of the rows, and the sum of their hashes. They do not depend on the order of the rows.
    package static func countAndSum(of hash: String) -> String { "COUNT(*), IFNULL(SUM(\(hash)), 0)" }
}
