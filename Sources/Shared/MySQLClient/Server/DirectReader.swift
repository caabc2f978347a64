import Common
import MySQLWire

/// A replica or a tool that reads the binlog of a server: a row of SHOW REPLICAS.
package struct DirectReader: Hashable, Sendable {
    package var serverID: UInt32
    /// Empty if it is not a MySQL server.
    package var serverUUID: String
    /// Its `report_host`, which is usually empty, and its `report_port`.
    package var host: String
    package var port: UInt16

    package init(serverID: UInt32, serverUUID: String, host: String = "", port: UInt16 = 0) {
        (self.serverID, self.serverUUID, self.host, self.port) = (serverID, serverUUID, host, port)
    }

    /// The readers of a server, ordered by `server_id`; empty if the user may not ask. This waits while a CREATE USER waits for its ACK.
    package static func all(at connection: MySQLConnection) throws(ClientError) -> [DirectReader] {
        let words = ReplicationWords(of: ServerVersion(parsing: connection.serverVersion))
        guard let list = try connection.permitted(words.showReplicas), list.columns.count >= 5 else { return [] }
        return list.rows.indices.map { row in
            // With --show-replica-auth-info, there are more columns.
            DirectReader(
                serverID: list.text(row: row, column: 0).flatMap { UInt32($0) } ?? 0,
                serverUUID: list.text(row: row, column: list.columns.count - 1) ?? "", host: list.text(row: row, column: "Host") ?? "",
                port: list.text(row: row, column: "Port").flatMap { UInt16($0) } ?? 0)
        }.sorted { $0.serverID < $1.serverID }
    }

    /// "the replica db3:3306 with server_id 3".
    package var name: String {
        let address = host.isEmpty ? "" : " \(TerminalText.escaped("\(HostPort(host: host, port: port))"))"
        return "the \(serverUUID.isEmpty ? "binlog client" : "replica")\(address) with server_id \(serverID)"
    }

    /// How a person moves it to the nodes, as a sentence.
    package var advice: String {
        guard !serverUUID.isEmpty else { return "Point it at the Kingbus nodes." }
        let url = "mysql://root@\(HostPort(host: host.isEmpty ? "HOST" : host, port: port))"
        return "Point it at the Kingbus nodes with kingbus-ctl attach \(TerminalText.escaped(ShellText.word(url))) --run, or register it."
    }
}
