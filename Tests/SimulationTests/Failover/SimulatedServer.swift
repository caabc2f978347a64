import Common
import LogFormat
import MySQLClient
import MySQLWire

@testable import NodeFailover

/// A MySQL server that can be the primary: its binlog, its rows, and the clients that wait for an ACK.
final class SimulatedServer {
    struct Transaction: Hashable {
        var gtid: GTID
        /// The row that it inserts; nil if it is empty.
        var row: Int?
        /// The `server_id` of the server that committed it first. A replica ignores its own.
        var serverID: Int
    }

    private struct Item {
        var transaction: Transaction
        /// It is in the binlog but not in the tables yet, because no ACK has come.
        var isWaiting: Bool
        /// The client is still connected, and will be told the result.
        var hasClient: Bool
    }

    let number: Int
    let name: String
    let uuid: SourceID
    var serverID: Int
    private var items: [Item] = []
    private(set) var rows: Set<Int> = []
    private(set) var executed = GTIDSet()
    /// The GTIDs that it has from a copy of the data.
    private var purged = GTIDSet()
    private var lastNumber: UInt64 = 0

    var isRunning = true
    /// Whether it never starts again.
    var isLost = false
    /// Whether the cluster can reach it. Its clients can in any case.
    var isReachable = true
    /// Whether a firewall rejects the cluster's packets while it cannot be reached.
    var isRejected = false
    /// A clean shutdown has closed the port. Its clients still commit, and its dump goes on.
    var isShuttingDown = false
    private(set) var isReadOnly = true
    private(set) var waitsForACK = false
    private(set) var isOffline = false
    var isReplicating = false
    var hasBackupLock = false
    /// The node from which it replicates.
    private(set) var source = FailoverSimulation.nodes[1]
    var isLocked = false
    var hasLockedTable = false
    var hasStalledDisk = false
    var refusesLogins = false
    var hasTornRelayLog = false
    var hasOldPassword = false
    var lacksSavedSetting = false
    var lacksPlugin = false
    var refusesPlugin = false
    /// Whether a node has ended its dump before a transaction with its own `server_id`.
    private var isRefusedDump = false
    /// What it had before it got an older copy, and whether that copy has the saved settings of a primary.
    private var beforeRestore = GTIDSet()
    private var isCopyOfPrimary = false
    /// Whether its next reset of the binlog ends after the first statement.
    var failsInReset = false
    /// Whether its one scheduled event is enabled; nil if it has none.
    var hasEnabledEvent: Bool?
    /// Whether it has been a replica since its channel was last reset.
    private var hasPosition = false
    private(set) var hasResetGTIDs = false
    /// The session that holds the lock of tasks.
    var lockHolder: Int?
    /// Increases whenever all sessions are ended.
    private(set) var runCount = 0
    var mark: BypassMark?
    /// Whether a bypass has switched the waiting off.
    private(set) var isBypassing = false
    /// Rows of commits that were reported during a bypass, and their transactions. They count among ``reportedAlone``.
    private(set) var bypassedRows: Set<Int> = []
    private var bypassed = GTIDSet()
    /// Whether nobody has switched the waiting on or off since its start.
    private var hasSavedSwitch = true
    /// Whether `skip_replica_start` has an effect, and whether it is saved.
    var savesStart = false
    private var startsStopped = false
    /// Its surplus contains a statement that cannot be undone.
    var hasDDL = false
    /// Rows of commits that were reported to clients as successful.
    private(set) var reported: [Int] = []
    /// How many of them the simulation has looked for in the log.
    var checkedReports = 0
    /// Rows of commits that were reported without an ACK. Only a person may give them up.
    private(set) var reportedAlone: Set<Int> = []
    /// Those of them that a shutdown has reported, although no person had switched the waiting off.
    var reportedAtShutdown: Set<Int> = []
    /// Whether it runs without syncs, so that a crash can take rows and leave their GTIDs.
    var isUnsynced = false
    /// The rows that it has lost in this way.
    private(set) var lostRows: Set<Int> = []
    /// The number of its present run, and that of the last one that has ended with a crash.
    private var startNumber: UInt64 = 1
    private var lastCrash: UInt64 = 0
    /// Whether a person has let commits end without an ACK.
    private(set) var isTampered = false
    /// The transactions that waited for an ACK when it crashed.
    private var crashed = GTIDSet()
    /// The second of its last commit, if a person had switched the waiting off before that crash.
    private var lateWrite: UInt64?
    /// Whether a replication filter leaves out every other row.
    var hasFilter = false
    /// Whether that filter has left out a row since the last copy.
    private(set) var hasFilteredRows = false
    /// Transactions with rows that it has left out because of their `server_id`.
    private var skipped = GTIDSet()
    /// Whether it has left out any transaction, and applied a later one. Its answers do not show which ones have rows.
    private(set) var hasSkipped = false
    /// Whether it has applied a row after it had skipped an earlier one.
    private var hasGap = false
    /// Whether it has applied a row after a later one. A real server would have overwritten newer data.
    private(set) var isOutOfOrder = false

    init(number: Int) {
        self.number = number
        serverID = number
        name = "db\(number + 1)"
        uuid = SourceID(high: 9, low: UInt64(number) + 1)
    }

    var answers: Bool { isRunning && isReachable && !isShuttingDown }
    /// Whether its machine resets open connections.
    var resets: Bool { isReachable ? !isRunning : isRejected }
    var refuses: Bool { resets || isReachable && isShuttingDown }

    var canApply: Bool {
        !isRefusedDump && !isLocked && !hasLockedTable && !hasTornRelayLog && !hasOldPassword && !hasStalledDisk && !waitsForACK
    }
    /// The GTIDs that it has, also those that wait.
    var logged: GTIDSet { executed.union(waiting) }

    var facts: ObservedServer {
        var facts = ObservedServer()
        facts.serverUUID = "\(uuid)"
        facts.serverID = UInt32(serverID + 1)
        (facts.executed, facts.purged, facts.startedAt) = (executed, purged, startNumber)
        if isUnsynced { facts.variables["innodb_flush_log_at_trx_commit"] = "2" }
        if !isReadOnly { facts.owned = waiting }
        facts.isReadOnly = isReadOnly
        facts.isSuperReadOnly = isReadOnly
        facts.isOffline = isOffline
        (facts.waitsForACK, facts.hasSavedSwitch, facts.bypass) = (waitsForACK, hasSavedSwitch && !waitsForACK, mark)
        facts.hasBackupLock = hasBackupLock && isReadOnly
        facts.channels = [channel]
        if lacksPlugin { facts.variables["version"] = "9.7.4" }
        if hasFilter || lacksPlugin { facts.checkRequirements() }
        facts.isLocked = isLocked
        if hasStalledDisk, !isReadOnly { facts.slowCommits = [1] }
        if savesStart, startsStopped { facts.variables["skip_replica_start"] = "ON" }
        if lacksSavedSetting { facts.persisted = ["super_read_only": "ON"] }
        if isCopyOfPrimary { facts.persisted = ["super_read_only": "ON", "skip_replica_start": "ON", Requirement.semiSyncSwitch: "OFF"] }
        if let hasEnabledEvent, facts.actsAsPrimary {
            var events = ServerEvents()
            if hasEnabledEvent { events.enabled = [Self.event] } else { events.stopped = [Self.event] }
            facts.events = events
        }
        facts.grants = Self.grants
        return facts
    }

    private static let event = ScheduledEvents.Name(database: "shop", name: "cleanup")
    private static let grants = Grants(["GRANT RELOAD ON *.* TO `kingbus`@`%`"])

    private var channel: ReplicationChannel {
        var channel = ReplicationChannel()
        (channel.source, channel.user, channel.hasPosition) = (source, ClusterSettings.serverUser, hasPosition)
        if hasFilter { channel.filters = ["replicate_ignore_db": "shop"] }
        guard isReplicating else { return channel }
        (channel.isReceiving, channel.isConnected, channel.isApplying) = (!hasOldPassword, !hasOldPassword, !hasTornRelayLog)
        channel.lagSeconds = isLocked || hasLockedTable || waitsForACK ? 2 : hasOldPassword || hasTornRelayLog ? nil : 0
        if hasOldPassword { (channel.receiverErrorCode, channel.receiverError) = (.accessDenied, "Access denied") }
        if isRefusedDump {
            (channel.isReceiving, channel.isConnected, channel.lagSeconds) = (false, false, nil)
            (channel.receiverErrorCode, channel.receiverError) = (ErrorCode(rawValue: 13114), "Got fatal error 1236")
        }
        if hasTornRelayLog {
            (channel.applierErrorCode, channel.applierError) = (ErrorCode(rawValue: 13121), "Relay log read failure")
            channel.retrieved = GTIDSet()
        }
        return channel
    }

    // MARK: - Clients

    /// A client commits a row, if it can write.
    func commit(row: Int) {
        guard isRunning, !isReadOnly, !isOffline, !hasStalledDisk else { return }
        // All clients wait for their first commit after the reset.
        guard !hasResetGTIDs || items.isEmpty else { return }
        write(row)
    }

    /// An administrator commits a row while the server is writable for the undoing.
    func commitDuringUndoing(row: Int) {
        isTampered = true
        write(row)
    }

    /// A person opens a read-only server for one commit.
    func commitByHand(row: Int) {
        let wasTampered = exchange(&isTampered, with: true)
        write(row)
        isTampered = wasTampered
    }

    /// Cron runs FLUSH, which gets a GTID even at a read-only server.
    func flush() {
        if isRunning, !isOffline { write(nil) }
    }

    private func write(_ row: Int?) {
        for item in items where item.transaction.gtid.source == uuid { lastNumber = max(lastNumber, item.transaction.gtid.number) }
        lastNumber = max(lastNumber, executed.lastNumber(source: uuid) ?? 0) + 1
        guard let gtid = GTID(source: uuid, number: lastNumber) else { return }
        let transaction = Transaction(gtid: gtid, row: row, serverID: serverID)
        items.append(Item(transaction: transaction, isWaiting: true, hasClient: true))
        if !waitsForACK { endWaiting(through: items.count - 1, reports: true) }
    }

    /// Commits empty transactions under these GTIDs.
    func cover(_ gtids: GTIDSet) {
        for entry in gtids.subtracting(executed).subtracting(waiting).entries {
            for range in entry.ranges {
                for number in range {
                    guard let gtid = GTID(source: entry.source, number: number) else { continue }
                    items.append(
                        Item(transaction: Transaction(gtid: gtid, serverID: serverID), isWaiting: waitsForACK, hasClient: false))
                    if !waitsForACK { execute(items[items.count - 1].transaction) }
                }
            }
        }
    }

    private func endWaiting(through last: Int, reports: Bool) {
        for index in items.indices where index <= last && items[index].isWaiting {
            items[index].isWaiting = false
            execute(items[index].transaction)
            guard reports, items[index].hasClient, let row = items[index].transaction.row else { continue }
            if isBypassing {
                bypassedRows.insert(row)
                bypassed.insert(items[index].transaction.gtid)
            }
            if isTampered || isBypassing || !isRunning { reportedAlone.insert(row) } else { reported.append(row) }
            if !isTampered, !isBypassing, !isRunning { reportedAtShutdown.insert(row) }
        }
    }

    private func execute(_ transaction: Transaction) {
        executed.insert(transaction.gtid)
        if let row = transaction.row { rows.insert(row) }
    }

    // MARK: - The cluster

    /// Transactions of the binlog that the log does not have, in order.
    func unsent(after log: GTIDSet, limit: Int) -> [Transaction] {
        var unsent: [Transaction] = []
        for item in items where !log.contains(item.transaction.gtid) {
            unsent.append(item.transaction)
            if unsent.count == limit { break }
        }
        return unsent
    }

    /// An ACK covers this transaction and all before it.
    func acknowledge(_ gtid: GTID) {
        guard isRunning, let last = items.lastIndex(where: { $0.transaction.gtid == gtid }) else { return }
        endWaiting(through: last, reports: true)
    }

    /// Applies the next transactions of the log, at most `limit`.
    ///
    /// - Parameter stopsAtOwnID: whether the source ends the dump before a transaction that the server would skip.
    func replicate(from log: [Transaction], limit: Int, stopsAtOwnID: Bool = false) {
        let end = items.count + limit
        var isAfterGap = false
        hasPosition = hasEnabledEvent != nil
        for var transaction in log where items.count < end && !executed.contains(transaction.gtid) {
            guard transaction.serverID != serverID else {
                if stopsAtOwnID { return isRefusedDump = true }
                if transaction.row != nil { skipped.insert(transaction.gtid) }
                isAfterGap = true
                continue
            }
            hasSkipped = hasSkipped || isAfterGap
            if skipped.contains(transaction.gtid) {
                isOutOfOrder = isOutOfOrder || hasGap
            } else if transaction.row != nil, !skipped.isSubset(of: executed) {
                hasGap = true
            }
            if hasFilter, transaction.row?.isMultiple(of: 2) == true { (transaction.row, hasFilteredRows) = (nil, true) }
            items.append(Item(transaction: transaction, isWaiting: false, hasClient: false))
            execute(transaction)
        }
    }

    /// Transactions that the log has with another row, or does not have.
    func differences(from log: [Transaction]) -> [Transaction] { items.map(\.transaction).filter { !log.contains($0) } }

    /// Those of these transactions that have a row.
    func changes(in gtids: GTIDSet) -> [Transaction] { items.map(\.transaction).filter { $0.row != nil && gtids.contains($0.gtid) } }

    // MARK: - Life

    /// A crash soon after a person's change that Kingbus has not seen is a limit of the proof, which the manual names. So such a server is shut down.
    func kill() {
        guard !isTampered else { return shutDown() }
        // The binlog does not show which commits have waited.
        crashed = waiting.union(bypassed)
        (isRunning, lastCrash) = (false, startNumber)
        if isUnsynced, let row = rows.max() {
            rows.remove(row)
            lostRows.insert(row)
        }
    }

    /// A person switches semi-synchronous replication off, a client commits, and the server crashes. Its binlog looks as if all had waited.
    func crash(afterReporting row: Int, at second: UInt64) {
        write(row)
        (crashed, lateWrite) = (waiting, second)
        switchWaitingOff()
        shutDown()
    }

    /// A crash after which the disk lacks the last commit that it had confirmed, and all later ones.
    func crashLosingTail() {
        // Without syncs it is suspect anyway, and what it has recovered at its start is on the disk.
        guard !isTampered, !isUnsynced, !isReadOnly, let last = items.lastIndex(where: { !$0.isWaiting }),
            items[last].transaction.gtid.source == uuid, !purged.contains(items[last].transaction.gtid)
        else { return kill() }
        let lost = items[last].transaction
        items.removeSubrange(last...)
        executed = executed.subtracting([lost].reduce(into: GTIDSet()) { $0.insert($1.gtid) })
        if let row = lost.row { rows.remove(row) }
        lastNumber = 0
        kill()
    }

    /// RESET BINARY LOGS AND GTIDS, which waits for the commits that are under way.
    func resetGTIDs() {
        guard waiting.isEmpty else { return }
        (items, executed, purged, lastNumber, hasResetGTIDs) = ([], GTIDSet(), GTIDSet(), 0, true)
    }

    func switchWaitingOn() { waitsForACK = true }

    /// A person switches `read_only` off at a primary whose commits wait.
    func makeWritable() { if waitsForACK { isReadOnly = false } }

    /// A clean shutdown reports all waiting commits.
    func shutDown() {
        (isRunning, waitsForACK) = (false, false)
        endWaiting(through: items.count - 1, reports: true)
    }

    /// A person puts back the rows that a crash has taken.
    func restoreRows() { rows.formUnion(exchange(&lostRows, with: [])) }

    /// A person switches semi-synchronous replication off.
    func switchWaitingOff() {
        (isTampered, waitsForACK) = (true, false)
        endWaiting(through: items.count - 1, reports: true)
    }

    /// The last statement of a bypass.
    func bypass() {
        (isBypassing, waitsForACK, isReadOnly, hasSavedSwitch) = (true, false, false, false)
        endWaiting(through: items.count - 1, reports: true)
    }

    /// A person changes `read_only` at a replica. Nobody opens a restored copy before it has caught up; the manual names that limit.
    func setWritable(_ isWritable: Bool) { if beforeRestore.isSubset(of: executed) { (isTampered, isReadOnly) = (true, !isWritable) } }

    private var waiting: GTIDSet { items.lazy.filter(\.isWaiting).reduce(into: GTIDSet()) { $0.insert($1.transaction.gtid) } }

    /// Starts again as a read-only replica. What waited for an ACK is committed then.
    func restart() {
        (isRunning, hasBackupLock, lockHolder, runCount) = (true, false, nil, runCount + 1)
        (isLocked, hasLockedTable, isRefusedDump) = (false, false, false)
        if lacksSavedSetting { startsStopped = false }
        for index in items.indices { items[index].hasClient = false }
        endWaiting(through: items.count - 1, reports: false)
        (isReadOnly, waitsForACK, isOffline, isReplicating, isTampered) = (true, false, false, !(savesStart && startsStopped), false)
        (isBypassing, hasSavedSwitch, isShuttingDown, startNumber) = (false, true, false, startNumber + 1)
    }

    /// Removes the transactions at the end of the binlog that the log does not have, before a start. If there are others before them, all stay.
    func trim(to log: GTIDSet) -> GTIDSet {
        let missing = items.indices.filter { !log.contains(items[$0].transaction.gtid) }
        guard let first = missing.first, missing.count == items.count - first, items[first].isWaiting, mark == nil else { return GTIDSet() }
        let removed = items[first...].reduce(into: GTIDSet()) { $0.insert($1.transaction.gtid) }
        items.removeSubrange(first...)
        crashed = crashed.subtracting(removed)
        lastNumber = 0
        return removed
    }

    /// Takes the data of the log, as a clone of the primary would.
    func clone(_ log: [Transaction]) {
        // A copy ends with a restart, which takes back the settings of a bypass.
        if isBypassing { restart() }
        (items, rows, executed, hasDDL, hasFilter, reportedAlone) = ([], [], GTIDSet(), false, false, [])
        (serverID, skipped, hasGap, isOutOfOrder) = (number, GTIDSet(), false, false)
        (bypassed, hasSkipped, lostRows, hasResetGTIDs, hasFilteredRows) = (GTIDSet(), false, [], false, false)
        for transaction in log {
            items.append(Item(transaction: transaction, isWaiting: false, hasClient: false))
            execute(transaction)
        }
        purged = executed
    }

    /// Gets an older copy of its data, which has the beginning of the log.
    func restore(_ log: [Transaction], asPrimary: Bool) {
        beforeRestore.formUnion(executed)
        clone(log)
        (startsStopped, isCopyOfPrimary) = (asPrimary, asPrimary)
    }

    // MARK: - Tasks

    /// Does what `ServerTask.perform(at:)` does at a real server.
    func perform(_ task: ServerTask, log: [Transaction], answeredAt: UInt64?, _ sabotage: FailoverSabotage?) -> ServerTask.Outcome {
        func failed(_ reason: String, needsOperator: Bool = false) -> ServerTask.Outcome {
            ServerTask.Outcome(failure: ServerTaskError(reason: reason, needsOperator: needsOperator))
        }
        guard answers else { return failed("\(name) does not answer") }
        switch task {
        case .makeWritable:
            guard !lacksPlugin else { return failed("it has no plugin") }
            isCopyOfPrimary = false
            (isReadOnly, waitsForACK, isOffline, isTampered) = (false, sabotage != .opensWithoutACKs, false, false)
            (isBypassing, hasSavedSwitch, startsStopped) = (false, false, true)
        case .makeWritableWithoutSemiSync: bypass()
        case .removeMark: mark = nil
        case .restoreSemiSync:
            if !isReadOnly || !hasSavedSwitch { (waitsForACK, isTampered, isBypassing) = (sabotage != .opensWithoutACKs, false, false) }
        // Only a ``SharedServer`` takes part in recoveries.
        case .killEarlierTask, .markGeneration, .commitFirstTransaction, .saveAbandoned: break
        case .installPlugin:
            if lacksPlugin, refusesPlugin { return .init(failure: ServerTaskError(reason: "no file", refusal: ErrorCode(rawValue: 13145))) }
            lacksPlugin = false
        // The simulated servers have no named channels.
        case .stopImports, .disableImports, .startImports: break
        // A simulated applier waits for a lock without a time limit.
        case .restartApplier: break
        case .restorePrimary: lacksSavedSetting = false
        case .resetChannel: hasPosition = false
        case .enableEvents: hasEnabledEvent = true
        case .renewLogin: hasOldPassword = false
        case .refetchRelayLog: (hasTornRelayLog, isReplicating) = (false, true)
        case .findCrash(let last, _):
            return ServerTask.Outcome(hasCrashed: lastCrash >= last.startedAt && sabotage != .trustsUnsyncedServer)
        case .skip(let gtids):
            guard gtids.intersection(executed.union(waiting)).isEmpty else { return failed("it has some of these GTIDs") }
            executed.formUnion(gtids)
        case .killLockHolders: (hasBackupLock, isLocked, hasLockedTable) = (false, false, false)
        case .restoreReplica: if isReadOnly { waitsForACK = false }
        case .makeReadOnly: isReadOnly = true
        case .receive(let node): (isReplicating, source, hasOldPassword, isRefusedDump) = (true, node, false, false)
        case .goOffline: isOffline = true
        case .findHarmless(let gtids):
            let changing = changes(in: gtids).reduce(into: purged) { $0.insert($1.gtid) }
            return ServerTask.Outcome(harmless: sabotage == .trustsCoveredGTIDs ? gtids : gtids.subtracting(changing))
        case .stopReplication, .killBackupAndStopReplication:
            if task == .killBackupAndStopReplication { hasBackupLock = false }
            guard !hasBackupLock, !isLocked else { return failed("a backup runs") }
            (isReplicating, startsStopped) = (false, true)
        case .fence:
            (hasBackupLock, isLocked, hasLockedTable, runCount) = (false, false, false, runCount + 1)
            let unreported = sabotage == .fenceProvesAll ? waiting.union(executed) : waiting
            if sabotage != .endsWaitingFirst { for index in items.indices { items[index].hasClient = false } }
            endWaiting(through: items.count - 1, reports: true)
            (isReadOnly, waitsForACK, isOffline) = (true, false, true)
            return ServerTask.Outcome(expendable: unreported)
        case .examine(let surplus, let unprovedReason):
            let changes = changes(in: surplus)
            let isLate = answeredAt.map { lateWrite ?? 0 > $0 + 10 } ?? false
            let isCrash =
                unprovedReason == nil && !isLate && (sabotage == .trustsShutdown || changes.allSatisfy { crashed.contains($0.gtid) })
            let isCovered = sabotage == .coversErrantRows && unprovedReason?.contains("replica") == true
            if sabotage == .holdsHarmless, changes.isEmpty { return failed("they are unknown", needsOperator: true) }
            return changes.isEmpty || isCrash || isCovered
                ? .init(expendable: surplus) : failed("they may be reported", needsOperator: true)
        case .rollBack(let surplus):
            guard !hasDDL else { return failed("a table was created", needsOperator: true) }
            guard sabotage != .undoesNothing else { break }
            for item in items where surplus.contains(item.transaction.gtid) { if let row = item.transaction.row { rows.remove(row) } }
        case .cover(let gtids, _):
            guard !isReadOnly else { return failed("\(name) is read-only") }
            cover(gtids)
        case .resetBinlog(let seen, let kept, let undone):
            guard executed == seen else { return failed("its GTIDs have changed") }
            guard sabotage != .skipsReset else { break }
            (items, executed, purged, lastNumber, isOffline) = ([], GTIDSet(), GTIDSet(), 0, true)
            guard !exchange(&failsInReset, with: false) else { return failed("its session was ended") }
            cover(undone)
            (executed, purged) = (executed.union(kept), kept)
        case .replicate(let lost):
            guard lost.isEmpty || !hasResetGTIDs else { return failed("it has the rows already", needsOperator: true) }
            let later = log.drop { !lost.contains($0.gtid) || executed.contains($0.gtid) }
            guard !later.contains(where: { $0.row != nil && executed.contains($0.gtid) }) else {
                return failed("it has later transactions", needsOperator: true)
            }
            // With a temporary server_id, it applies everything up to the last lost transaction.
            let end = log.lastIndex { lost.contains($0.gtid) } ?? -1
            for transaction in log.prefix(end + 1) where !executed.contains(transaction.gtid) {
                items.append(Item(transaction: transaction, isWaiting: false, hasClient: false))
                execute(transaction)
            }
            (isReplicating, isOffline, startsStopped, isRefusedDump, isCopyOfPrimary) = (true, false, false, false, false)
        }
        return ServerTask.Outcome()
    }
}
