import Common
import MySQLWire

/// A plugin of a MySQL server. Installing one needs no restart, and makes no GTID.
package struct ServerPlugin: Hashable, Sendable {
    package let name: String
    /// The file in the server's `plugin_dir`.
    package let library: String

    package static let semiSync: ServerPlugin = ServerPlugin(name: "rpl_semi_sync_source", library: "semisync_source.so")
    /// The one before MySQL 8.0.26.
    package static let oldSemiSync: ServerPlugin = ServerPlugin(name: "rpl_semi_sync_master", library: "semisync_master.so")
    package static let clone: ServerPlugin = ServerPlugin(name: "clone", library: "mysql_clone.so")

    package var installation: String { "INSTALL PLUGIN \(name) SONAME \(SQLText.quoted(library))" }

    /// The active plugins of a server that are not built in. This needs no privilege.
    package static func active(at connection: MySQLConnection) throws(ClientError) -> [ServerPlugin] {
        let rows = try connection.query("SHOW PLUGINS")
        return rows.rows.indices.compactMap { row in
            guard rows.text(row: row, column: "Status") == "ACTIVE", let name = rows.text(row: row, column: "Name"),
                name.allSatisfy({ $0.isLetter || $0.isNumber || $0 == "_" }), let library = rows.text(row: row, column: "Library")
            else { return nil }
            return ServerPlugin(name: name, library: library)
        }
    }
}

extension ObservedServer {
    /// An address without a server. It is in the saved `clone_valid_donor_list` from before a copy until the server is registered with it.
    package static let copyMarker: String = "kingbus-copy.invalid:1"

    /// Whether `servers add --clone` has begun there, and has not ended. It may have its GTIDs, and no tables.
    package var hasUnfinishedCopy: Bool { persisted?["clone_valid_donor_list"]?.hasSuffix(Self.copyMarker) == true }

    /// Whether the unfinished clone of this server has the donor at `host:port`.
    package func isCloned(from address: String) -> Bool { persisted?["clone_valid_donor_list"]?.hasPrefix("\(address),") == true }

    /// Wraps statements that `super_read_only` refuses. `read_only` stays on in the meantime, so ordinary clients still cannot write.
    package func despiteReadOnly(_ statements: [String]) -> [String] {
        guard isSuperReadOnly, !statements.isEmpty else { return statements }
        return ["SET GLOBAL super_read_only = OFF"] + statements + ["SET GLOBAL super_read_only = ON"]
    }
}
