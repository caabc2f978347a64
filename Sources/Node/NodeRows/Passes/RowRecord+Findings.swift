import Common
import LogFormat

/// How the findings of the comparison change the record. Servers are named by their `server_uuid`.
extension RowRecord {
    /// Whether a server's marks apply to a table.
    ///
    /// If the primary's marks do, replicas cannot be compared with it in that table. Complete replicas would seem to differ, and replicas
    /// that lack the same rows would seem to be repaired.
    func mayDiffer(_ server: String, in table: TableName) -> Bool {
        self[server].hasUnlisted || self[server].hadFilter || lists(table, at: server)
    }

    /// Whether a table is in a server's list of differences.
    func lists(_ table: TableName, at server: String) -> Bool { self[server].differences.contains { $0.table == table } }

    /// Adds a difference, or replaces the earlier difference of its table. It is ignored if an operator has accepted as much damage.
    mutating func add(_ difference: Difference, at server: String) {
        let isAccepted = self[server].accepted.contains { $0.table == difference.table && $0.covers(difference) }
        guard !isAccepted, !policy.skips(difference.table) else { return }
        self[server].accepted.removeAll { $0.table == difference.table }
        if let index = self[server].differences.firstIndex(where: { $0.table == difference.table }) {
            self[server].differences[index] = difference
        } else if self[server].differences.count < Self.maxListed {
            self[server].differences.append(difference)
        } else {
            self[server].hasUnlisted = true
            self[server].tally.unlisted = max(1, self[server].tally.unlisted)
        }
    }

    /// Records that a whole table is equal.
    mutating func clear(_ table: TableName, at server: String) {
        self[server].differences.removeAll { $0.table == table }
        self[server].accepted.removeAll { $0.table == table }
    }

    /// Begins a pass. It replaces a running pass.
    mutating func beginPass(with servers: [String], at time: UInt64) {
        lastPassNumber += 1
        pass = Pass(number: lastPassNumber, startedAt: time)
        for server in servers { pass?.servers[server] = Tally() }
        isPassRequested = false
    }

    /// Ends the pass, which has compared all tables.
    mutating func endPass(with tallies: [String: Tally], primary: String, at time: UInt64) {
        for server in pass.map({ Array($0.servers.keys) }) ?? [] {
            self[server].comparedAt = time
            guard server != primary else { continue }
            var tally = tallies[server] ?? Tally()
            // The primary may have been promoted during the pass. A table that was unproven on it before is unproven on all replicas.
            for line in tallies[primary]?.unproven.lines ?? [] where !tally.unproven.lines.contains(line) { tally.unproven.append(line) }
            // A pass against a marked primary proves nothing, so no retry may complete it.
            if self[primary].isMarked { tally.retries = [] }
            self[server].tally = tally
            if !self[primary].isMarked { updateMarks(of: server) }
        }
        // The primary is the reference now, so the unproven and accepted tables from its time as a replica no longer matter.
        (self[primary].tally, self[primary].accepted) = (Tally(), [])
        pass = nil
    }

    /// Records the result for one of a server's ``Tally/retries``, if the table has been compared in full now.
    ///
    /// - Parameter difference: nil if the table is equal.
    mutating func endRetry(of table: TableName, at server: String, primary: String, with difference: Difference?) {
        guard self[server].tally.retries.contains(table) else { return }
        self[server].tally.retries.removeAll { $0 == table }
        self[server].tally.unproven.remove(about: table)
        if let difference { return add(difference, at: server) }
        clear(table, at: server)
        // A running pass may have found an unlisted table already, and updates the marks at its end.
        if pass == nil, !self[primary].isMarked { updateMarks(of: server) }
    }

    /// Sets the marks that depend on all tables from the server's tally.
    private mutating func updateMarks(of server: String) {
        let tally = self[server].tally
        // The record has no names of unlisted tables, so any unproven table may be one. A pass is requested if a table has vanished: an
        // unlisted table may then have got a name that the last pass had already passed.
        let isUnproven = tally.unproven.count > 0 || isPassRequested
        self[server].hasUnlisted = tally.unlisted > 0 || self[server].hasUnlisted && isUnproven
        // A filter can have dropped any change, so all tables and objects must be proved equal.
        if !self[server].differs, tally == Tally() { self[server].hadFilter = false }
    }
}

extension RowRecord.Tally {
    /// Counts a table that could not be compared in full.
    ///
    /// - Parameters:
    ///   - reason: a clause.
    ///   - isTemporary: whether the cause may be temporary, such as a lock.
    mutating func addUnproven(_ table: TableName, because reason: String, isTemporary: Bool) {
        unproven.append("\(table.plain): \(reason)")
        if isTemporary, retries.count < RowRecord.maxListed { retries.append(table) }
    }
}
