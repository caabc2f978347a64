import Common
import LogFormat

/// How the findings of the comparison change the record. Servers are named by their `server_uuid`.
extension RowRecord {
    /// Whether a server may have other rows in a table than the primary before it had.
    ///
    /// If that holds for the present primary, it is no reference for the table: the complete replicas would look wrong, and those with the
    /// same gap would look repaired.
    func mayDiffer(_ server: String, in table: TableName) -> Bool {
        self[server].hasUnlisted || self[server].hadFilter || lists(table, at: server)
    }

    /// Whether a server's differences name a table.
    func lists(_ table: TableName, at server: String) -> Bool { self[server].differences.contains { $0.table == table } }

    /// Adds a difference, or replaces that of the same table. An accepted one is ignored.
    mutating func add(_ difference: Difference, at server: String) {
        guard !self[server].accepted.contains(difference.table), !policy.skips(difference.table) else { return }
        if let index = self[server].differences.firstIndex(where: { $0.table == difference.table }) {
            self[server].differences[index] = difference
        } else if self[server].differences.count < Self.maxListed {
            self[server].differences.append(difference)
        } else {
            self[server].hasUnlisted = true
        }
    }

    /// Records that a whole table is equal.
    mutating func clear(_ table: TableName, at server: String) {
        self[server].differences.removeAll { $0.table == table }
        self[server].accepted.removeAll { $0 == table }
    }

    /// Begins a pass, in the place of a running one.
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
            // A primary that was promoted during the pass has no reference for what was unproven at it before.
            for line in tallies[primary]?.unproven.lines ?? [] where !tally.unproven.lines.contains(line) { tally.unproven.append(line) }
            // An unlisted table may have become unproven, or have been renamed to a name that the pass had left behind.
            let mayHideUnlisted = tally.unproven.count > self[server].tally.unproven.count || isPassRequested
            self[server].tally = tally
            guard !self[primary].isMarked else { continue }
            self[server].hasUnlisted = tally.unlisted > 0 || self[server].hasUnlisted && mayHideUnlisted
            // A filter can have dropped anything, so everything must be proved.
            if !self[server].differs, tally == Tally() { self[server].hadFilter = false }
        }
        // The replicas were compared with its rows, whatever was unproven or accepted before its promotion.
        (self[primary].tally, self[primary].accepted) = (Tally(), [])
        pass = nil
    }
}
