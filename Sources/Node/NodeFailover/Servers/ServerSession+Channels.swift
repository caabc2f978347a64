import Common
import Logging
import MySQLClient
import MySQLWire

/// Statements for a server's named replication channels. `super_read_only` does not stop an applier, so each transaction that such a
/// channel imports at a former primary would be errant. FailoverDecision+Channels.swift decides when they run.
extension ServerSession {
    func channels() throws(ServerTaskError) -> [ReplicationChannel] { ReplicationChannel.all(in: try run("SHOW REPLICA STATUS")) }

    /// Stops the channels that import. Each first commits the transactions that it has begun.
    func stopImports() throws(ServerTaskError) {
        try runTogether(try channels().filter(\.isImporting).map { $0.statement("STOP REPLICA") })
    }

    func startImports(named names: [String]) throws(ServerTaskError) {
        try runTogether(try channels().filter { names.contains($0.name) && !$0.isDisabled }.flatMap(\.resumption))
    }

    /// Stops the named channels, so that neither a restart nor a START REPLICA lets them import again.
    func disableImports() throws(ServerTaskError) {
        for channel in try channels() where !channel.name.isEmpty && !channel.isDisabled {
            try run(channel.statement("STOP REPLICA"))
            do throws(ServerTaskError) { try run(channel.disabling) } catch {
                guard Self.needsReset.contains(error.refusal?.rawValue ?? 0) else { throw error }
                let status = try run(channel.statement("SHOW REPLICA STATUS"))
                let position = ["Relay_Source_Log_File", "Exec_Source_Log_Pos"].map { status.text(row: 0, column: $0) ?? "" }
                target.tools.logger.warning(
                    "\(target.name): resetting the channel \(SQLText.quoted(channel.name)), which MySQL cannot change after the crash",
                    metadata: ["position": "\(position.joined(separator: ":"))"])
                try runTogether([channel.statement("RESET REPLICA"), channel.disabling])
            }
        }
    }

    /// The refusals to change a channel after a crash: its parallel appliers used binlog positions (ER_MTA_CHANGE_SOURCE_CANT_RUN_WITH_GAPS),
    /// or its metadata or relay log is damaged (ER_CONNECTION_METADATA, ER_RELAY_LOG_INIT, ER_REPLICA_…_METADATA_INIT_REPOSITORY).
    private static let needsReset: Set<UInt16> = [1802, 1201, 1380, 1871, 1872]

    /// Deletes the named channels that a clone has copied from its donor. Without the RELOAD privilege, they are only disabled.
    func removeCopiedImports() throws(ServerTaskError) {
        try? runTogether(try channels().filter { !$0.name.isEmpty }.flatMap(\.removal))
        try disableImports()
    }
}
