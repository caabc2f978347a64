import ClusterAPI
import Common
import Job

/// The condition that `wait` waits for.
struct WaitCondition {
    enum Goal: String, CaseIterable {
        /// Any node has executed the set. It is committed then.
        case committed
        /// The node that answered first has executed the set.
        case applied
        /// The set is executed, there are replicas, and each of them has received all of it. Semi-synchronous replicas have acknowledged
        /// it, and others were sent it.
        case replicas
        /// The archive has the set, as far as it is not from before the archive.
        case archive
    }

    var goal: Goal
    var wanted: GTIDSet
    /// An entry up to which the log is known to contain the set; nil until a node has reported one.
    private var index: UInt64?
    /// What to do after a timeout.
    private(set) var hint = Self.waitingHint

    private static let waitingHint = "increase --timeout to wait longer"

    init(goal: Goal, wanted: GTIDSet) {
        self.goal = goal
        self.wanted = wanted
    }

    /// Why the status does not meet the condition; nil if it does.
    ///
    /// - Throws: if the status contains a GTID set that cannot be read.
    mutating func obstacle(in status: StatusAnswer) throws(CodecError) -> String? {
        let executed = try GTIDSet(parsing: status.executedGTIDSet)
        let missing = wanted.subtracting(executed)
        guard missing.isEmpty else { return "\(status.node) is missing \(Wording.shortened(missing))" }
        if goal == .archive {
            // After a reset of the primary, its new transactions have the GTIDs of archived ones.
            guard status.upstream.state != .blocked else {
                return "Kingbus cannot read from the upstream: \(status.upstream.reason ?? "see the status")"
            }
            return try obstacle(in: status.archive, at: status.node)
        }
        guard goal == .replicas else { return nil }
        // A bounded reader may never get the transactions.
        let replicas = status.replicas.filter { $0.bounded != true }
        if replicas.isEmpty { return "no replica is connected" }
        let index = self.index ?? status.appliedIndex
        self.index = index
        let obstacles = replicas.compactMap { obstacle(at: $0, index, status.members) }
        return obstacles.isEmpty ? nil : obstacles.joined(separator: ", ")
    }

    private mutating func obstacle(in archive: ArchiveAnswer?, at node: String) throws(CodecError) -> String? {
        guard let archive else { return "\(node) has no archive configured" }
        let reason = archive.reason.map { " (\($0))" } ?? ""
        guard let text = archive.archivedGTIDSet else { return "\(node) does not know which transactions are archived\(reason)" }
        // What was uploaded earlier proves nothing while the leader cannot see it.
        let isSeen = archive.state == .writing || archive.state == .paused && archive.nodes.contains { $0.reachesStore == true }
        guard isSeen else { return "the archive's state is \(archive.state)\(reason)" }
        // The archived set includes these. A backup with exactly them can be rolled forward, but no older one.
        let purged = try GTIDSet(parsing: archive.purgedGTIDSet ?? "")
        if !wanted.isEmpty, wanted != purged, wanted.isSubset(of: purged) {
            hint = "waiting will not help; a backup with these transactions is too old for the archive, so take a new backup"
            return "the archive starts only after \(purged)"
        }
        let (archived, lost) = (try GTIDSet(parsing: text), try GTIDSet(parsing: archive.lostGTIDSet ?? ""))
        let missing = wanted.subtracting(archived.subtracting(lost)).subtracting(passed(of: lost, in: archived.union(lost)))
        let holes = (archive.holes ?? []).compactMap { try? GTIDSet(parsing: $0.gtidSet ?? "") }
        hint =
            (holes + [lost]).allSatisfy { missing.intersection($0).isEmpty }
            ? Self.waitingHint
            : "the archive has a gap there, which new uploads will not fill; kingbus-ctl archive verify repairs what it can"
        return missing.isEmpty ? nil : "the archive is missing \(Wording.shortened(missing))\(reason)"
    }

    /// The gaps that the wanted set has left behind: it has all their transactions, and all earlier ones. A backup with it does not need them.
    private func passed(of lost: GTIDSet, in all: GTIDSet) -> GTIDSet {
        var passed = GTIDSet()
        for entry in lost.entries {
            for range in entry.ranges {
                var earlier = GTIDSet()
                earlier.insert(source: entry.source, tag: entry.tag, range: 1...range.upperBound)
                if earlier.intersection(all).isSubset(of: wanted) { passed.insert(source: entry.source, tag: entry.tag, range: range) }
            }
        }
        return passed
    }

    private func obstacle(at replica: ReplicaStatus, _ index: UInt64, _ members: [MemberStatus]) -> String? {
        guard replica.lagTransactions == 0 else {
            let transactions = replica.lagTransactions.map { Wording.transactions($0) } ?? "an unknown number of transactions"
            return "replica \(replica.id) on \(replica.node) lags by \(transactions)"
        }
        // The status of a node's replicas is as old as that node's last report.
        let applied = members.first { $0.name == replica.node }?.appliedIndex ?? 0
        return applied >= index ? nil : "\(replica.node) has not yet reported what it sent to replica \(replica.id)"
    }
}
