import Common

/// The transactions in `--gtid` or `--exclude-gtid`, of MySQL and of MariaDB.
///
///     try GTIDSelection(parsing: "3e11fa47-71ca-11e1-9e33-c80aa9429562:1-5")
///     try GTIDSelection(parsing: "0-1-42,0-1-50:60")
package struct GTIDSelection: Hashable, Sendable {
    package let mysql: GTIDSet
    package let mariaDB: MariaDBGTIDSet

    var isEmpty: Bool { mysql.isEmpty && mariaDB.isEmpty }

    /// Parses the value of an option: GTIDs of both kinds, separated by commas.
    package init(parsing text: String) throws(CodecError) {
        if let plain = Self(plain: text) {
            self = plain
            return
        }
        let parts = text.asTypedGTIDSet.split(separator: ",", omittingEmptySubsequences: false)
        mysql = try GTIDSet(parsing: parts.filter { !Self.isMariaDB($0) }.joined(separator: ","))
        mariaDB = try MariaDBGTIDSet(parsing: parts.filter(Self.isMariaDB).joined(separator: ","))
    }

    /// Reads GTIDs of one kind that need no cleaning, which is many times as fast; nil for other text.
    init?(plain text: String) {
        if let set = try? GTIDSet(parsing: text) {
            (mysql, mariaDB) = (set, MariaDBGTIDSet())
        } else if let set = try? MariaDBGTIDSet(parsing: text) {
            (mysql, mariaDB) = (GTIDSet(), set)
        } else {
            return nil
        }
    }

    /// Whether it has the form `domain-server-sequence`. A UUID has four dashes.
    private static func isMariaDB(_ part: Substring) -> Bool {
        let name = part.prefix { $0 != ":" }.filter { !$0.isWhitespace }
        return name.count { $0 == "-" } == 2 && name.allSatisfy { $0 == "-" || $0.isASCII && $0.isNumber }
    }
}
