import Common

/// Sets and clears the marks of servers that may lack rows. The comparison itself writes only what it has found.
extension RowRecord {
    /// Why a server has ``Result/hadFilter``, as a clause.
    package static let filterClause: String = "it may be missing rows, because it was seen with a replication filter"
    /// Why a server with ``Result/mayHideUnlisted`` is marked, as a clause.
    package static let hiddenClause: String = "more tables differed than were listed, and an unproven table may be one of them"

    /// Whether a server counts as compared, or is in the present pass.
    package func hasComparison(of serverUUID: String) -> Bool { self[serverUUID].comparedAt != nil || pass?.servers[serverUUID] != nil }

    /// Discards what has shown that a server is equal, because its rows may have changed since. It gets a later pass, and keeps its marks.
    package mutating func discardComparison(of serverUUID: String) {
        (self[serverUUID].comparedAt, self[serverUUID].tally) = (nil, Tally())
        pass?.servers[serverUUID] = nil
    }

    /// Marks a server that was seen with a replication filter.
    package mutating func recordFilter(at serverUUID: String) {
        discardComparison(of: serverUUID)
        self[serverUUID].hadFilter = true
    }

    /// Replaces the result of a server that was cloned. The clone gets the marks of its donor, because it lacks the same rows. Without
    /// them, it would count as proof that the donor is repaired.
    package mutating func recordClone(_ serverUUID: String, of donor: RegisteredServer) {
        let marks = self[donor.serverUUID]
        forget(serverUUID)
        // The mark of a filter would keep the clone from being promoted, although it has all that its donor has.
        (self[serverUUID].hasUnlisted, self[serverUUID].accepted) = (marks.hasUnlisted || marks.hadFilter, marks.accepted)
        self[serverUUID].differences = marks.differences.map { difference in
            var inherited = difference
            inherited.summary = "it differed on the clone donor \(donor.name)"
            return inherited
        }
    }
}

extension RowRecord.Result {
    /// Why the server is marked, as clauses for people; empty if it is not marked.
    package var findings: [String] {
        let unlisted = mayHideUnlisted ? RowRecord.hiddenClause : "more tables differ than are listed"
        return differences.map { "\($0.table.plain): \($0.summary)" } + (hasUnlisted ? [unlisted] : [])
            + (hadFilter ? [RowRecord.filterClause] : [])
    }
}

extension ClusterSettings {
    /// Why ``acceptRows(of:shown:hasFilter:)`` has changed nothing.
    package enum AcceptanceError: Error, Hashable, Sendable {
        /// The server has a finding that the operator has not seen.
        case unseen(String)
        /// The server would have more than ``RowRecord/maxAccepted`` accepted tables.
        case tooManyTables
    }

    /// An operator accepts that a marked server lacks rows, or has other rows.
    /// - Parameters:
    ///   - shown: the ``RowRecord/Result/findings`` that the operator has seen.
    ///   - hasFilter: whether the server may still have a replication filter. It then keeps that mark.
    package mutating func acceptRows(of server: RegisteredServer, shown: [String], hasFilter: Bool) throws(AcceptanceError) {
        let old = failover.rows[server.serverUUID]
        if let unseen = old.findings.first(where: { !shown.contains($0) }) { throw .unseen(unseen) }
        var new = old
        (new.differences, new.hadFilter) = ([], old.hadFilter && hasFilter)
        if failover.openPrimary?.name == server.name {
            // Its rows are the reference from now on. The present pass has not judged the replicas in these tables.
            new.hasUnlisted = false
            if old.differs { failover.rows.requestPass() }
        } else {
            new.accepted += old.differences.map { RowRecord.Difference(table: $0.table, summary: $0.summary, rowCount: $0.rowCount) }
            guard new.accepted.count <= RowRecord.maxAccepted else { throw .tooManyTables }
            // A pass lists the other tables, so that the operator sees them, too. If no pass can, the mark could never be cleared.
            new.hasUnlisted = old.hasUnlisted && !old.mayHideUnlisted && failover.rows.policy.isOn
            if new.hasUnlisted { failover.rows.isPassRequested = true }
        }
        failover.rows[server.serverUUID] = new
        guard case let accepted = old.findings.filter({ !new.findings.contains($0) }), !accepted.isEmpty else { return }
        let message = "the rows of \(server.name) were accepted as they are: \(accepted.joined(separator: "; "))"
        addEvent(HistoryEvent(.server, message, subject: server.name))
    }
}
