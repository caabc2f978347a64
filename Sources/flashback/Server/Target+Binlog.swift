import Common
import MySQLClient
import MySQLWire

extension Target {
    /// The most bytes of the server's binlog that are copied only to find changes of tables in them.
    private static let maxLaterBytes: UInt64 = 4 << 30

    /// The URL of the server's binlog from a file on.
    ///
    /// - Parameter previousBytes: the size of the file before it. Another server may have a file of the same name, with other statements.
    /// - Returns: nil if the server does not show these two files, or if too much follows them.
    func binlog(from name: String, afterFileOf previousBytes: UInt64) -> String? {
        guard let files = try? connection.query("SHOW BINARY LOGS"),
            let first = files.rows.indices.first(where: { files.text(row: $0, column: 0) == name }), first > 0
        else { return nil }
        let sizes = files.rows.indices.map { files.text(row: $0, column: 1).flatMap { UInt64($0) } ?? 0 }
        guard sizes[first - 1] == previousBytes, sizes[first...].reduce(0, &+) <= Self.maxLaterBytes else { return nil }
        var url = credentials.url
        url.path = name
        return url.withoutPassword
    }
}
