import Common
import LogFormat

extension ObservedServer {
    /// A checksum of the facts that a brief poll or login leaves out. It is the same at all nodes that have seen the same, so a follower can
    /// take the leader's equal digest as proof that they have not changed.
    ///
    /// The privileges are not in it. They can depend on the node's address, so each node asks for its own.
    package var digest: UInt32 {
        let switches = [
            isLocked, hasBackupLock, isFull, hasFreeConnection, hasStoppedWaiting, hasSavedSwitch, hasReportedWithoutACK, persisted == nil,
            areBinlogFiltersKnown, events == nil,
        ]
        var lines = ["\(switches.map { $0 ? "1" : "0" }.joined()) \(semiSyncReplicas)"]
        for (kind, values) in [("variable", variables), ("saved", persisted ?? [:]), ("filter", binlogFilters)] {
            lines += values.map { "\(kind) \($0.key)=\($0.value)" }
        }
        for (kind, names) in [("enabled", events?.enabled), ("disabled", events?.stopped)] {
            lines += (names ?? []).map { "\(kind) \($0.database).\($0.name)" }
        }
        if let accounts {
            lines += ["accounts \(accounts.areListed)"] + accounts.activePlugins.map { "plugin \($0)" }
            lines += accounts.unlocked.map { "account \($0.user)@\($0.host) \($0.plugin) \(accounts.usersSeen.contains($0.user))" }
        }
        lines += readers.map { "reader \($0.serverID) \($0.serverUUID) \($0.host):\($0.port)" }
        let bytes = Array(lines.sorted().joined(separator: "\n").utf8)
        return CRC32.checksum(of: bytes.span.bytes)
    }
}
