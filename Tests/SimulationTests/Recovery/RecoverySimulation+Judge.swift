import Common
import LogFormat
import MySQLClient

@testable import NodeFailover

/// The rules of ``RecoverySimulation``. They use what the servers really have, and not what a cluster has concluded.
extension RecoverySimulation {
    /// The rows whose commits were confirmed to clients.
    var confirmed: Set<Int> { servers.reduce(into: []) { $0.formUnion($1.mysql.reportedAlone.union($1.mysql.reported)) } }

    private func own(_ cluster: SimulatedCluster) -> Generation { cluster.failover.recovery?.generation ?? .first }

    func checkACK(of cluster: SimulatedCluster) {
        if cluster.met > own(cluster) { fail("\(cluster.name) acknowledges a commit after it has met generation \(cluster.met)") }
    }

    func check(_ action: FailoverDecision.Action, of cluster: SimulatedCluster) {
        switch action {
        case .idle, .wait, .change(.signOfLife): break
        case .change(.claim(let name, _, _, _)): checkAutomaticClaim(of: cluster, for: name)
        default:
            if cluster.failover.awaitsClaim { fail("\(cluster.name) has not claimed its generation, and decides: \(action)") }
            if cluster.met > own(cluster) { fail("\(cluster.name) has met generation \(cluster.met), and decides: \(action)") }
        }
    }

    private func checkAutomaticClaim(of cluster: SimulatedCluster, for name: String) {
        let others = clusters.filter { $0 !== cluster }
        if let sign = cluster.signs.keys.min() { return fail("\(cluster.name) claims its generation by itself, and has seen \(sign)") }
        if let live = others.first(where: { $0.dumping.flatMap(server).map { reaches(cluster, $0) } == true }) {
            return fail("\(cluster.name) claims its generation by itself while \(live.name) reads the primary")
        }
        // A cluster that has just started may have confirmed a commit since the last poll.
        guard others.allSatisfy({ $0.activeAt.map { now - $0 > 5 * Self.second } ?? true }), let heir = server(name) else { return }
        // A crash after the last poll can take the heir's last commit, just as one after the claim. The end of the run judges both.
        let (kept, confirmed) = (heir.received.union(cluster.polled[name] ?? GTIDSet()).union(cluster.executed), confirmed)
        for server in servers where server.mysql.isRunning {
            for lost in server.mysql.changes(in: server.mysql.logged.subtracting(kept)) where !server.rolledBack.contains(lost) {
                if confirmed.contains(lost.row ?? 0) { fail("\(cluster.name) claims for \(name) by itself, and loses \(lost.gtid)") }
            }
        }
    }

    func check(_ transaction: Transaction, at position: String) {
        if let other = positions.updateValue(transaction, forKey: position), other != transaction {
            fail("the position \(position) is served as \(other.gtid) and as \(transaction.gtid)")
        }
    }

    /// Checks what a cluster is about to store, and what its log has already.
    ///
    /// An operator can force the log of a replaced cluster on servers that have abandoned a part of it. The run ends there, because the
    /// log then has other rows than the servers. That is a violation unless the operator was told.
    func check(_ batch: [Transaction], from source: SharedServer, at cluster: SimulatedCluster) {
        guard source.generation ?? .first <= own(cluster) else { return }
        if let ghost = batch.first(where: source.rolledBack.contains) {
            return fail("\(cluster.name) reads \(ghost.gtid), which was rolled back")
        }
        guard cluster.failover.isInheriting, cluster.contents.lineage.contains(where: { clusters[$0].hasAcceptedAbandoned }) else { return }
        let rows = Dictionary(source.mysql.differences(from: []).map { ($0.gtid, source.stored($0).row) }) { first, _ in first }
        let differing = cluster.contents.log.filter { logged in logged.row != nil && rows[logged.gtid].map { $0 != logged.row } == true }
        guard let ghost = differing.first else { return }
        note("\(cluster.name) has \(ghost.gtid), which another recovery has abandoned")
        totals.accepted = 1
    }

    func recordListing(after change: FailoverDecision.Change, in cluster: SimulatedCluster) {
        listed.formUnion(cluster.failover.recovery?.abandonedGTIDs ?? GTIDSet())
        guard case .abandon(let found, _, let hold?) = change, let server = server(hold.name) else { return }
        totals.holds += 1
        let differs = server.mysql.differences(from: cluster.contents.log).contains { $0.row != nil } || !server.relayLog.isEmpty
        // The GTIDs cannot show which side of another recovery has the rows, and a clone has no binlog that would show a FLUSH.
        let isUnknown = !hold.isCompared || !found.gtids.intersection(server.facts.purged).isEmpty
        if !differs, !isUnknown { fail("\(server.name) is held for \(found.gtids), and has no rows that the log lacks") }
    }

    func checkRollback(of gtids: GTIDSet, at server: SharedServer, by cluster: SimulatedCluster) {
        let changes = server.mysql.changes(in: gtids).filter { !server.rolledBack.contains($0) }
        if let kept = changes.first(where: cluster.contents.log.contains) { fail("\(kept.gtid) is in the log, and is rolled back") }
        // A recovered log may contain an operator's consent.
        guard !cluster.contents.lineage.contains(where: { clusters[$0].consents.contains(server.name) }) else {
            return listed.formUnion(gtids)
        }
        if let lost = changes.first(where: { confirmed.contains($0.row ?? 0) }) {
            fail("\(lost.gtid) was confirmed to a client, and is rolled back at \(server.name) without an operator")
        }
    }

    // MARK: - The reader

    /// The reader's transactions that a cluster's log has with other rows, or not at all.
    private func foreignTransactions(at cluster: SimulatedCluster) -> [GTID] {
        let rows = Dictionary(cluster.contents.log.map { ($0.gtid, $0.row) }) { first, _ in first }
        return reader.transactions.values.filter { $0.row != rows[$0.gtid] ?? nil }.map(\.gtid)
    }

    func checkReader(at cluster: SimulatedCluster) {
        guard cluster.failover.recovery != nil, case let foreign = foreignTransactions(at: cluster), !foreign.isEmpty else { return }
        fail("\(cluster.name) serves a reader that has other rows for \(foreign.map { "\($0)" }.sorted())")
    }

    func checkRefusalOfReader(at cluster: SimulatedCluster) {
        guard foreignTransactions(at: cluster).isEmpty, reader.held.isSubset(of: cluster.failover.recovery?.inherited ?? GTIDSet()),
            cluster.failover.recovery?.isForked(reader.held, log: cluster.executed) == false
        else { return }
        fail("\(cluster.name) refuses a reader that has only inherited transactions")
    }

    // MARK: - The end

    func checkEnd() {
        guard let missing = unfinished() else { return isFinished = true }
        if now > Self.duration + Self.livenessTimeout { fail("liveness: \(missing)") }
        later(draw(200_000...Self.second)) { $0.checkEnd() }
    }

    /// What is missing after all faults have ended; nil if nothing is.
    private func unfinished() -> String? {
        let leading = clusters.filter(\.hasAuthority)
        guard leading.count == 1, let cluster = leading.first else { return "\(leading.map(\.name)) have authority" }
        let waits = "\(cluster.name) waits for \(cluster.waitsFor)"
        guard let primary = cluster.dumping.flatMap(server), !primary.mysql.isReadOnly, primary.mysql.waitsForACK, cluster.waitsFor.isEmpty,
            !cluster.failover.isInheriting
        else { return "there is no working primary; \(waits)" }
        guard cluster.failover.regions.move == nil, cluster.votingRegion == cluster.failover.regions.region(of: primary.name) else {
            return "the votes are not in the region of \(primary.name)"
        }
        guard proxies.allSatisfy({ destination(of: $0) === primary }) else { return "a proxy does not lead to \(primary.name)" }
        guard cluster.failover.recovery?.abandonedGTIDs.isSubset(of: cluster.executed) != false else { return "GTIDs are not covered" }
        let remaining = servers.filter { !$0.mysql.isLost }
        for server in remaining {
            guard cluster.failover[server.name]?.standing == .member, server.mysql.executed == cluster.executed,
                server.mysql.isReadOnly == (server !== primary), server.generation ?? .first == cluster.failover.generation,
                !cluster.failover.isUncompared("\(server.mysql.uuid)"), cluster.failover[server.name]?.unchecked.isEmpty == true
            else {
                let standing = cluster.failover[server.name].map { "\($0.standing)" } ?? "gone"
                return "\(server.name) is \(standing) with \(server.mysql.executed), and the log has \(cluster.executed); \(waits)"
            }
        }
        checkRows(of: cluster, at: remaining)
        return nil
    }

    private func checkRows(of cluster: SimulatedCluster, at remaining: [SharedServer]) {
        let rows = Set(cluster.contents.log.compactMap(\.row))
        for server in remaining where server.mysql.rows != rows {
            fail("\(server.name) and the log differ in the rows \(server.mysql.rows.symmetricDifference(rows).sorted())")
        }
        let former = clusters.filter { $0.isRunning && cluster.contents.lineage.contains($0.number) }
        let surviving = former.flatMap(\.contents.log) + remaining.flatMap { $0.mysql.changes(in: $0.mysql.logged) }
        let lost = confirmed.subtracting(rows)
        for transaction in surviving where lost.contains(transaction.row ?? 0) && !listed.contains(transaction.gtid) {
            fail("\(transaction.gtid) was confirmed, is not at the primary, and was never listed")
        }
    }
}
