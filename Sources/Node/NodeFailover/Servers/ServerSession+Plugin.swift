import Common
import MySQLClient
import MySQLWire

/// Installs the semi-sync plugin at a registered server that has lost it, as MySQL 9 does with `semisync_master.so`.
///
/// `super_read_only` refuses INSTALL PLUGIN. Switching it off, however briefly, would let administrators and scheduled events commit, and
/// without the plugin no commit waits for an ACK. But the replication applier is exempt from `super_read_only`, and runs `init_replica`
/// when it starts. So the applier installs the plugin, and no client loses its session.
extension ServerSession {
    /// How long the applier may need for the installation, in checks of 50 ms.
    private static let maxPluginChecks: Int = 100

    /// Does nothing if the server has the plugin. An error has a ``ServerTaskError/refusal`` if the server cannot install it.
    func installSemiSyncPlugin() throws(ServerTaskError) {
        guard try waitsForACK() == nil else { return }
        let facts = try replica().facts
        guard facts.isSuperReadOnly else { return try runTogether([ServerPlugin.semiSync.installation]) }
        // The applier needs no privilege, but an operator who has withheld this one does not want Kingbus to install plugins.
        guard facts.grants?.has("INSERT", database: "mysql", table: "plugin") != false else {
            throw ServerTaskError(
                reason: "the Kingbus account needs INSERT on mysql.plugin to install the semi-sync plugin", refusal: .tableAccessDenied)
        }
        try createChannel(target.login)
        let keepsApplying = facts.channel.map { $0.isApplying || $0.hasFailedInitialization && $0.isReceiving } ?? false
        let start = DefaultChannel.statement("START REPLICA SQL_THREAD" + (keepsApplying ? "" : " UNTIL SQL_AFTER_GTIDS = ''"))
        // The applier first restores the variable, so the plugin is installed only once, even if this session ends now.
        let restore = "SET GLOBAL \(ServerMarks.variable) = \(SQLText.quoted(try value(of: ServerMarks.query) ?? ""))"
        let script = [restore, "SET gtid_next = AUTOMATIC", ServerPlugin.semiSync.installation].joined(separator: "; ")
        let stop = DefaultChannel.statement("STOP REPLICA SQL_THREAD")
        do throws(ServerTaskError) {
            // If this node stopped between these statements, the applier would look as if an operator had stopped it.
            try runTogether([stop, "SET GLOBAL \(ServerMarks.variable) = \(SQLText.quoted(script))", start])
            try waitForPlugin()
        } catch {
            try? runTogether([restore] + (keepsApplying ? [start] : []))
            throw error
        }
    }

    private func waitForPlugin() throws(ServerTaskError) {
        for _ in 0..<Self.maxPluginChecks {
            // The plugin's variables exist before the installation is recorded in this table.
            let installed = try run("SELECT 1 FROM mysql.plugin WHERE name = '\(ServerPlugin.semiSync.name)'")
            if !installed.rows.isEmpty, try waitsForACK() != nil { return }
            if case let channel = try defaultChannel(), channel.hasFailedInitialization {
                throw ServerTaskError(
                    reason: "failed to install the semi-sync plugin: \(channel.applierError)", refusal: channel.applierErrorCode)
            }
            try run("DO SLEEP(0.05)")
        }
        throw ServerTaskError(reason: "its replication applier has not installed the semi-sync plugin", refusal: .unknownSystemVariable)
    }
}
