import LogFormat

extension RowRecord {
    /// Changes the setting `compare-rows`, and what depends on it.
    ///
    /// Skipped tables lose their marks at once. Turning the comparison off keeps all other marks, because those rows are still missing.
    mutating func changePolicy(to new: Policy) {
        let old = policy
        policy = new
        for uuid in results.keys {
            self[uuid].differences.removeAll { new.skips($0.table) }
            self[uuid].accepted.removeAll { new.skips($0.table) }
        }
        guard new.isOn else { return (pass, isPassRequested) = (nil, false) }
        let (wasSkipped, isSkipped) = (Set(old.skip), Set(new.skip))
        // The results say nothing about tables that were left out, or about the time without comparisons.
        let comparesMore = !old.isOn || !wasSkipped.isSubset(of: isSkipped)
        // Unlisted and unproven tables have no names here, so only a pass shows whether a new pattern matches them. An unproven table is
        // not worth the loss of a running pass, which may have taken days.
        let mayMatch = results.values.contains { $0.hasUnlisted || $0.tally.unproven.count > 0 && pass == nil }
        if comparesMore { compareAllAgain() } else if mayMatch, !isSkipped.isSubset(of: wasSkipped) { requestPass() }
    }

    /// Discards what has shown that the servers are equal, because the reference has changed. A new pass follows.
    mutating func compareAllAgain() {
        for uuid in results.keys { discardComparison(of: uuid) }
        if policy.isOn { requestPass() }
    }
}

extension ClusterSettings {
    /// Discards the comparisons that a suspect server's crash has made worthless. The next pass shows which rows it has lost.
    mutating func discardComparisons(afterCrashOf server: RegisteredServer) {
        failover.rows.discardComparison(of: server.serverUUID)
        if failover.openPrimary?.name == server.name, featureLevel >= .nine { failover.rows.compareAllAgain() }
    }
}
