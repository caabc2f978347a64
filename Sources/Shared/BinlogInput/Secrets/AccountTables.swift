import Common

/// The tables in which a server stores passwords and their hashes.
package enum AccountTables {
    /// Their database.
    package static let database: String = "mysql"
    /// Their names.
    package static let names: Set<String> = ["user", "global_priv", "password_history", "servers", "slave_master_info"]
    private static let secretColumns: Set<String> = [
        "authentication_string", "password", "priv", "user_attributes", "user_password", "options",
    ]
    /// In all of these tables, the first two columns identify the row, and are not secret.
    private static let keyColumnCount: Int = 2

    /// For each column of one of these tables, whether it may have a secret. Privileges are ENUMs, and stay visible without column names.
    package static func secretColumns(of map: TableMapEvent) -> [Bool] {
        map.columns.enumerated().map { index, column in
            column.name.map { secretColumns.contains($0.lowercased()) } ?? (index >= keyColumnCount && column.type != .enumeration)
        }
    }

    /// Whether a value is a hash of `caching_sha2_password` or `mysql_native_password`.
    package static func isHash(_ value: some Collection<UInt8>) -> Bool {
        value.starts(with: "$A$".utf8)
            || value.count == 41 && value.first == UInt8(ascii: "*") && value.dropFirst().allSatisfy { Character(.init($0)).isHexDigit }
    }
}
