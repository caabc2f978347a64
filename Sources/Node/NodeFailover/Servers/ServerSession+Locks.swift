import Logging
import MySQLClient
import MySQLWire

/// Kills the sessions, such as backups and reports, whose locks keep the server chosen in a failover from becoming the primary. It kills as
/// few as possible; see "A blocked candidate" in docs/reference/failover-rules.md.
extension ServerSession {
    /// The sessions that may block the server, from the fewest to all. If the holders are known, each round kills only those.
    private enum Victims: CaseIterable {
        /// The sessions that performance_schema shows as holders of the lock.
        case holders
        /// The sessions that run a long statement or have an open transaction.
        case active
        /// All clients, because an idle session can hold LOCK TABLES or a global read lock, too.
        case clients
    }

    /// The sessions that hold a backup lock or a global read lock, or wait for one. `sessionIDs` adds the leading SELECT.
    private static let backups = """
        processlist_id FROM performance_schema.threads WHERE thread_id IN (SELECT owner_thread_id FROM performance_schema.metadata_locks \
        WHERE object_type IN ('BACKUP LOCK', 'BACKUP TABLES', 'GLOBAL') AND lock_type = 'SHARED')
        """
    /// A statement that is younger than this, in seconds, cannot have caused the stall.
    private static let longSeconds: UInt64 = 2
    /// The checks after a kill, and the pause before each. InnoDB refreshes `innodb_trx` only after 100 ms without a query.
    private static let checks: (count: Int, milliseconds: UInt64) = (3, 150)
    /// ER_RPL_CANT_STOP_REPLICA_WHILE_LOCKED_BACKUP.
    private static let lockedForBackup = ErrorCode(rawValue: 3857)

    /// Kills the sessions of a backup, and then the sessions whose lock or flush blocks the applier. If the server stays blocked, the
    /// holder is hidden, so the next group of ``Victims`` is killed. No session is killed for an applier that is only busy.
    func killLockHolders() throws(ServerTaskError) {
        do throws(ClientError) {
            let executed = try connection.query("SELECT @@GLOBAL.gtid_executed").rows
            var killed = kill(try connection.sessionIDs(Self.backups).union(WaitingFlush.sessions(at: connection)))
            for victims in Victims.allCases {
                // A session that is killed may need a long time to exit, and is the likely holder until then.
                guard let (sessions, holders) = try lastingBlock(after: executed, checks: killed.isEmpty ? 1 : Self.checks.count),
                    !sessions.all.contains(where: { killed.contains($0.id) })
                else { return }
                killed.formUnion(kill(try ids(of: victims, among: sessions, holders: holders)))
            }
        } catch { throw ServerTaskError(reason: error.reason) }
    }

    /// Like ``stopReplication()``, but kills all clients if a backup lock makes MySQL refuse STOP REPLICA. The holder's session is idle and
    /// has no transaction, so it looks like any other client.
    func killBackupAndStopReplication() throws(ServerTaskError) {
        do throws(ServerTaskError) { return try stopReplication() } catch {
            guard error.refusal == Self.lockedForBackup else { throw error }
        }
        do throws(ClientError) { kill(Set(try SessionList(ofReplica: connection).clients.map(\.id))) } catch {
            throw ServerTaskError(reason: error.reason)
        }
        _ = stopper.pause(milliseconds: Self.checks.milliseconds)
        try stopReplication()
    }

    /// Checks several times whether a lock or a flush blocks the server, and returns the sessions and lock holders at the last check.
    /// Returns nil if any check found no block, or if `gtid_executed` has changed from `executed`, its value before the first kill.
    private func lastingBlock(after executed: [[[UInt8]?]], checks: Int) throws(ClientError) -> (SessionList, holders: Set<UInt32>)? {
        var block: (SessionList, holders: Set<UInt32>)?
        for _ in 0..<checks {
            guard stopper.pause(milliseconds: Self.checks.milliseconds) else { return nil }
            let sessions = try SessionList(ofReplica: connection)
            let wait = try ApplierWait.find(among: sessions, over: connection)
            if wait == nil, try !ObservedServer.hasGlobalLock(at: connection) { return nil }
            guard try connection.query("SELECT @@GLOBAL.gtid_executed").rows == executed else { return nil }
            block = (sessions, wait?.holders ?? [])
        }
        return block
    }

    private func ids(of victims: Victims, among sessions: SessionList, holders: Set<UInt32>) throws(ClientError) -> Set<UInt32> {
        switch victims {
        case .holders: return holders
        case .active:
            let transactions = try connection.sessionIDs("trx_mysql_thread_id FROM information_schema.innodb_trx")
            let active = sessions.clients.filter {
                transactions.contains($0.id) || ["Query", "Execute"].contains($0.command) && $0.seconds >= Self.longSeconds
            }
            return holders.isEmpty ? Set(active.filter { !$0.isBlocked }.map(\.id)) : holders
        case .clients: return holders.isEmpty ? Set(sessions.clients.map(\.id)) : holders
        }
    }

    /// Kills and logs the sessions, and returns their ids.
    @discardableResult
    private func kill(_ ids: Set<UInt32>) -> Set<UInt32> {
        guard !ids.isEmpty else { return ids }
        let texts = ids.sorted().map { "\($0)" }
        for id in texts { kill(id) }
        target.tools.logger.warning("\(target.name): killed sessions whose locks delayed the failover: \(texts.joined(separator: ", "))")
        return ids
    }
}
