import Common

/// The tables in which a server stores passwords and their hashes.
enum AccountTables {
    static let database: String = "mysql"
    static let names: Set<String> = ["user", "global_priv", "password_history", "servers", "slave_master_info"]
    private static let secretColumns: Set<String> = [
        "authentication_string", "password", "priv", "user_attributes", "user_password", "options",
    ]
    /// In all of these tables, the first two columns identify the row, and are not secret.
    private static let keyColumnCount: Int = 2

    /// For each column of one of these tables, whether it may have a secret. Privileges are ENUMs, and stay visible without column names.
    static func secretColumns(of map: TableMapEvent) -> [Bool] {
        map.columns.enumerated().map { index, column in
            column.name.map { secretColumns.contains($0.lowercased()) } ?? (index >= keyColumnCount && column.type != .enumeration)
        }
    }
}
