import Common
import LogFormat
import MySQLClient

/// Decides at which server a bypass is safe. It is a value without IO.
///
/// A failover and a bypass must never both succeed. So ``BypassRun`` takes these steps, and each task of a leader checks the mark under the same lock:
///
/// 1. Take the primary's `TaskLock`, hold it until the end, and ``check(primary:)``. A leader that finds the primary without the lock and without the
///    mark knows that the bypass has failed.
/// 2. At each candidate: take the lock, ``check(candidate:_:against:)``, and set the mark. No leader opens a marked server.
/// 3. Mark the primary. No leader undoes its transactions after that.
/// 4. Switch semi-synchronous replication off there, and open it if it is read-only.
package struct BypassPlan: Sendable {
    /// A registered server, as the bypass has found it.
    package struct Server: Sendable {
        package var name: String
        /// Whether it can become the primary.
        package var isCandidate: Bool
        /// Its answer, or why there is none.
        package var facts: Result<ObservedServer, ClientError>

        package init(name: String, isCandidate: Bool, facts: Result<ObservedServer, ClientError>) {
            (self.name, self.isCandidate, self.facts) = (name, isCandidate, facts)
        }
    }

    /// What a node's log says. It may be old, so it never replaces the check that other servers are read-only.
    package struct Knowledge: Sendable {
        /// The `server_uuid` of the open primary; nil if there is none.
        package var primaryUUID: String?
        /// The `server_uuid` of each server that was closed as the primary, or is held.
        package var closedUUIDs: Set<String>
        /// The transactions that the primary must have.
        package var required: GTIDSet
        /// The `server_uuid` of each server that has run without syncs, or is suspect.
        package var unsyncedUUIDs: Set<String>
        /// The `server_uuid` of the primary that was closed last, if the cluster has lost its leader before it opened another one. If all
        /// candidates answer, they show whether that is still true, as they do without any node. Then it does not count as closed.
        package var interruptedUUID: String?

        package init(
            primaryUUID: String? = nil, closedUUIDs: Set<String> = [], required: GTIDSet = GTIDSet(), unsyncedUUIDs: Set<String> = []
        ) {
            (self.primaryUUID, self.closedUUIDs, self.required, self.unsyncedUUIDs) = (primaryUUID, closedUUIDs, required, unsyncedUUIDs)
        }
    }

    package let primary: String
    /// The other servers that can become the primary, and have answered.
    package let candidates: [String]
    /// The rest of those that have answered. They are marked if that is possible, because a person can make them candidates.
    let bystanders: [String]
    /// Each as a phrase.
    package private(set) var changes: [String] = []
    package private(set) var warnings: [String] = []

    /// The primary's own transactions that the nodes or another server have, and that its answer lacks. It has committed them since, or lost them.
    private(set) var unseen: GTIDSet = GTIDSet()

    private let primaryFacts: ObservedServer
    private let known: Knowledge
    let isForced: Bool

    /// - Parameter isForced: whether a person accepts what cannot be checked. It never overrides a sign that the primary was replaced.
    package init(_ servers: [Server], known: Knowledge, isForced: Bool) throws(BypassRefusal) {
        var known = known
        if let uuid = known.interruptedUUID, Self.isStillPrimary(uuid, among: servers) { known.closedUUIDs.remove(uuid) }
        let answers = servers.compactMap { server in (try? server.facts.get()).map { (server: server, facts: $0) } }
        let (server, facts) = try Self.findPrimary(among: answers, of: servers, known: known, isForced: isForced)
        let rest = answers.filter { $0.facts.serverUUID != facts.serverUUID }
        let others = rest.filter(\.server.isCandidate)
        (primary, primaryFacts, self.known, self.isForced) = (server.name, facts, known, isForced)
        (candidates, bystanders) = (others.map(\.server.name), rest.filter { !$0.server.isCandidate }.map(\.server.name))
        guard !known.closedUUIDs.contains(facts.serverUUID) else { throw .replaced(primary, "a node reports that") }
        // A replica that somebody has stopped looks like a primary after a restart. But the node may have missed a change.
        if facts.isReadOnly, let uuid = known.primaryUUID, uuid != facts.serverUUID,
            !rest.contains(where: { $0.facts.serverUUID == uuid && $0.facts.isReplicating })
        {
            throw .noPrimary(servers)
        }
        try check(primary: facts)
        for other in rest where !other.server.isCandidate { try checkGeneration(of: other.server.name, other.facts, against: facts) }
        for other in others { try check(candidate: other.server.name, other.facts, against: facts) }
        if case let lost = missing(known.required, at: facts), !lost.isEmpty {
            throw BypassRefusal(
                .unsafe, "\(primary) is missing transactions that the nodes have, and would reuse their GTIDs: \(lost)",
                hint: "Start enough nodes for a quorum. The cluster then restores these transactions, or promotes another server.")
        }
        if facts.isReadOnly, facts.isUnsynced || known.unsyncedUUIDs.contains(facts.serverUUID) {
            let reason =
                "\(primary) is read-only, and has run with non-durable settings (sync_binlog, innodb_flush_log_at_trx_commit); "
                + "if it crashed, it may have lost rows"
            guard isForced else {
                throw BypassRefusal(.unsafe, reason, hint: "If it did not crash, or you accept the risk, add --force.")
            }
            warnings.append(reason)
        }
        for other in servers where other.isCandidate {
            guard case .failure(let error) = other.facts else { continue }
            let reason = "\(other.name) is a failover candidate, and cannot be queried: \(error.reason)"
            guard isForced else {
                throw .unreachable(
                    reason, causes: [error], among: servers, hint: "If that server is down and is not the primary, add --force.")
            }
            warnings.append("\(reason); if it is made writable, two servers confirm commits (split brain)")
        }
        let elsewhere = rest.filter { !known.closedUUIDs.contains($0.facts.serverUUID) }.reduce(known.required) {
            $0.union($1.facts.executed)
        }
        unseen = elsewhere.committed(at: facts.serverUUID).subtracting(facts.executed).subtracting(facts.owned)
        describe()
    }

    /// Whether all candidates answer, and show that no other one is about to take this server's place.
    private static func isStillPrimary(_ uuid: String, among servers: [Server]) -> Bool {
        let candidates = servers.filter(\.isCandidate).map { try? $0.facts.get() }
        guard !candidates.contains(nil) else { return false }
        return candidates.contains { $0?.serverUUID == uuid && $0?.isReadOnly == false }
            || candidates.allSatisfy { $0?.serverUUID == uuid || $0?.isReplicating == true }
    }

    private static func findPrimary(
        among answers: [(server: Server, facts: ObservedServer)], of servers: [Server], known: Knowledge, isForced: Bool
    ) throws(BypassRefusal) -> (server: Server, facts: ObservedServer) {
        func names(_ found: [(server: Server, facts: ObservedServer)]) -> String { found.map(\.server.name).joined(separator: " and ") }
        // A server for reports may accept writes, and its replication may be stopped.
        let mayLead = answers.filter { $0.server.isCandidate || $0.facts.serverUUID == known.primaryUUID }
        let isAnyMissing = servers.contains { $0.isCandidate && (try? $0.facts.get()) == nil }
        let considered =
            isAnyMissing || mayLead.contains { !$0.facts.isReplicating } ? mayLead : mayLead + answers.filter { !$0.facts.isReplicating }
        let writable = considered.filter { !$0.facts.isReadOnly }
        if let replica = writable.first(where: \.facts.isReplicating)?.server.name, answers.contains(where: { !$0.facts.isReplicating }) {
            throw BypassRefusal(
                .unsafe, "\(replica) is a replica, but is writable",
                hint: "Run on it: SET GLOBAL super_read_only = ON. Then try again.")
        }
        guard Set(writable.map(\.facts.serverUUID)).count < 2 else {
            throw BypassRefusal(
                .unsafe, "more than one server is writable: \(names(writable))",
                hint: "Stop the server that is not the primary with SIGKILL, and add --force. "
                    + "A clean shutdown would confirm its blocked commits to the clients.")
        }
        if let found = writable.first { return found }
        // A leader stops the replication of the next primary before it opens it. So a second such server shows that a change has begun.
        let stopped = considered.filter { !$0.facts.isReplicating && !known.closedUUIDs.contains($0.facts.serverUUID) }
        if stopped.count == 1 { return stopped[0] }
        if let first = answers.first, answers.allSatisfy({ known.closedUUIDs.contains($0.facts.serverUUID) }) {
            throw .replaced(first.server.name, "a node reports that")
        }
        guard !stopped.isEmpty else { throw .noPrimary(servers) }
        let marked = Set(stopped.map(\.facts.bypass?.record))
        let uuid = known.primaryUUID ?? (marked.count == 1 ? stopped[0].facts.bypass?.record.primaryUUID : nil)
        if isForced, let found = stopped.first(where: { $0.facts.serverUUID == uuid }) { return found }
        throw BypassRefusal(
            .unsafe, "cannot determine the primary: \(names(stopped)) are read-only and not replicating",
            hint: "If you know which one is the primary, and the others are replicas or held (excluded from failover), "
                + "specify only the URL of the primary, and add --force.")
    }

    private mutating func describe() {
        changes = (candidates + bystanders).map { "\($0): set the bypass mark, so that no failover promotes it" }
        changes.append("\(primary): set the bypass mark, and disable semi-sync so that it commits without the cluster")
        warnings.insert(
            "if \(primary) is lost, its latest commits are lost with it; there is no automatic failover, and replicas may stall",
            at: 0)
        if primaryFacts.bypass?.record.primaryUUID == primaryFacts.serverUUID, !primaryFacts.waitsForACK {
            warnings.append("a bypass is already active; this command continues it, and does not shorten it")
        }
        if primaryFacts.isReadOnly { changes.append("\(primary): make it writable") }
    }

    // MARK: - Checks under the lock

    /// Checks that the primary is still as it was planned.
    package func check(primary facts: ObservedServer) throws(BypassRefusal) {
        guard !facts.isReplicating else { throw .replaced(primary, "it is replicating, so") }
        guard !facts.isOffline else {
            throw BypassRefusal(
                .unsafe, "\(primary) has offline_mode=ON; a failover may have fenced it",
                hint: "If you set offline_mode yourself, set it to OFF and try again.")
        }
        guard facts.serverUUID == primaryFacts.serverUUID, primaryFacts.isReadOnly || !facts.isReadOnly else { throw .changed(primary) }
    }

    /// Checks that a candidate is not the primary, and has not been it since this one.
    ///
    /// - Parameter current: the primary's answer under its lock.
    package func check(candidate name: String, _ facts: ObservedServer, against current: ObservedServer) throws(BypassRefusal) {
        guard facts.isReadOnly else { throw .replaced(primary, "\(name) is writable, so") }
        try checkGeneration(of: name, facts, against: current)
        // A former primary or a held replica has transactions of its own, which the cluster has given up already.
        guard !known.closedUUIDs.contains(facts.serverUUID) else { return }
        guard facts.isReplicating || !primaryFacts.isReadOnly || isForced else { throw .changed(name) }
        let errant = missing(facts.executed, at: current)
        guard !errant.isEmpty else { return }
        // A FLUSH gives a replica GTIDs of its own. So does a time as the primary, which only a person or an earlier bypass can rule out.
        let isReplica = facts.isReplicating || facts.bypass != nil && facts.bypass?.record == current.bypass?.record
        let isOwn = isReplica && errant == errant.committed(at: facts.serverUUID)
        guard !isOwn || !isForced else { return }
        throw BypassRefusal(
            .unsafe, "\(name) has transactions that \(primary) does not have: \(errant)",
            hint: isOwn
                ? "A FLUSH on a replica creates such errant GTIDs. If \(name) has not been the primary after \(primary), add --force."
                : "If \(name) is held (excluded from failover), specify only the URLs of the other servers, and add --force.")
    }

    /// A recovered cluster marks the servers that it reaches, and may be about to promote one. A primary that has followed it has its mark,
    /// or at least its first transaction.
    private func checkGeneration(of name: String, _ facts: ObservedServer, against current: ObservedServer) throws(BypassRefusal) {
        let generation = facts.markedGeneration
        guard generation > current.markedGeneration, !generation.firstTransaction.isSubset(of: current.executed) else { return }
        throw BypassRefusal(
            .unsafe,
            "a recovered cluster has claimed \(name) without \(primary) (generation \(generation)), so \(primary) may have been replaced",
            hint: "Start the nodes of the recovered cluster. If the mark on \(name) is from an unrelated cluster, "
                + "specify only the URLs of the other servers, and add --force.")
    }

    /// A primary that accepts writes has committed more since its answer.
    private func missing(_ gtids: GTIDSet, at facts: ObservedServer) -> GTIDSet {
        let missing = gtids.subtracting(facts.executed).subtracting(facts.owned)
        return facts.isReadOnly ? missing : missing.subtracting(missing.committed(at: facts.serverUUID))
    }

    /// The record for the marks. If a bypass runs already, this one continues it.
    ///
    /// - Parameters:
    ///   - facts: the primary's answer under its lock.
    ///   - seconds: for how long it is to last at least.
    package func record(id: UInt64, at facts: ObservedServer, seconds: UInt64) -> BypassRecord {
        var record = BypassRecord(id: id, primaryUUID: facts.serverUUID)
        let last = (try? SourceID(parsing: facts.serverUUID)).flatMap { facts.executed.lastNumber(source: $0) } ?? 0
        (record.firstNumber, record.since, record.until) = (last + 1, facts.time ?? 0, (facts.time ?? 0) + seconds)
        if let running = facts.bypass?.record, running.primaryUUID == facts.serverUUID, !facts.waitsForACK {
            (record.firstNumber, record.since, record.until) = (running.firstNumber, running.since, max(running.until, record.until))
            record.reason = running.reason
        }
        return record
    }
}
