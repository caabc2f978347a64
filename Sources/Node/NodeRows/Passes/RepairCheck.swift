import Common
import LogFormat
import NodeBase

/// Finds out whether the listed differences are repaired. It judges a table's stored keys, and scans the table only once they agree.
///
/// A table that the primary no longer has may have been renamed, with its gap. So its difference stays until a whole pass has read all tables.
///
/// It also compares the tables again whose reads timed out in the last pass, so that a lock does not leave them unproven for a week.
final class RepairCheck {
    /// A table of the server with a `server_uuid`.
    struct Subject: Hashable {
        let server: String
        let table: TableName
    }

    private struct Item {
        let subject: Subject
        /// Nil for a retry, and for an accepted table, which is only forgotten once it is gone.
        let difference: RowRecord.Difference?
        /// The replicas that are compared with the primary to check it.
        let replicas: [Round.Parties]
        /// Whether the table is one of the server's ``RowRecord/Tally/retries``.
        var isRetry = false
    }

    /// A scan that has not cleared its table is repeated after so many times its duration, unless it has found other keys to watch.
    private static let restFactor = 10.0
    /// The shortest rest of a table whose reads have timed out again. Some tables can never be read in time.
    private static let retryMilliseconds: UInt64 = 3_600_000
    /// A retry has no cursor, and no repair is noticed while it runs. A table that needs longer waits for the next pass.
    private static let maxRetrySeconds: Double = 600

    /// Whether the present pass waits for this check, and has read nothing yet.
    let precedesPass: Bool
    private let primary: ComparedServer
    private let writer: FindingWriter
    private var items: ArraySlice<Item>
    private var current: (table: TableComparison, startedAt: MonotonicTime)?
    /// The tables that are left out until a time. The next check takes them over.
    private(set) var resting: [Subject: MonotonicTime]

    /// - Parameter replicas: all registered ones by their `server_uuid`, with nil for one that cannot be compared now.
    init(
        primary: ComparedServer, replicas: [String: Round.Parties?], resting: [Subject: MonotonicTime], precedesPass: Bool,
        writer: FindingWriter
    ) {
        (self.primary, self.writer, self.precedesPass) = (primary, writer, precedesPass)
        let (record, resting) = (writer.record, resting.filter { .now < $0.value })
        var all: [Item] = []
        for case (let server, let parties?) in replicas {
            for difference in record[server].differences where !record.mayDiffer(primary.serverUUID, in: difference.table) {
                all.append(Item(subject: Subject(server: server, table: difference.table), difference: difference, replicas: [parties]))
            }
            for accepted in precedesPass ? record[server].accepted : [] {
                all.append(Item(subject: Subject(server: server, table: accepted.table), difference: nil, replicas: []))
            }
            for table in precedesPass ? [] : record[server].tally.retries
            where !record.mayDiffer(primary.serverUUID, in: table) && !record.lists(table, at: server) && !record.policy.skips(table) {
                all.append(Item(subject: Subject(server: server, table: table), difference: nil, replicas: [parties], isRetry: true))
            }
        }
        // A primary that was promoted with a difference is repaired once it agrees with every server that had the right rows.
        for difference in record[primary.serverUUID].differences {
            let table = difference.table
            let witnesses = replicas.filter { !record.mayDiffer($0.key, in: table) && !record[$0.key].accepts(table) }
            let present = witnesses.values.compactMap(\.self)
            guard !present.isEmpty, present.count == witnesses.count else { continue }
            all.append(Item(subject: Subject(server: primary.serverUUID, table: table), difference: difference, replicas: present))
        }
        let due = all.filter { resting[$0.subject] == nil || precedesPass }
        (items, self.resting) = ((due.filter { !$0.isRetry } + due.filter(\.isRetry).prefix(1))[...], resting)
    }

    /// The differences whose tables were gone before a pass began.
    static func goneTables(beforePass number: UInt64, _ writer: FindingWriter) -> [Subject] {
        writer.record.results.flatMap { server, result in
            result.differences.filter { (writer.sealer.openRowKeys($0.sealedKeys) as TableFinding.Keys?)?.goneAfterPass ?? .max < number }
                .map { Subject(server: server, table: $0.table) }
        }
    }

    var isDone: Bool { items.isEmpty }

    /// Takes a step, and returns false if it only waits for a server. After an error, this check must not be used again.
    ///
    /// - Throws: ``ComparisonFailure`` or ``FindingWriter/Refused``.
    func advance() throws -> Bool {
        guard let item = items.first else { return false }
        let keys: TableFinding.Keys? = item.difference.flatMap { writer.sealer.openRowKeys($0.sealedKeys) }
        guard let (table, startedAt) = current else {
            // The pass is about to scan a table that rests.
            let isScanned = item.isRetry || item.difference != nil && resting[item.subject] == nil
            let goal: TableComparison.Goal = isScanned ? .repair(keys: keys) : .definitions
            current = (TableComparison(of: item.subject.table, goal, primary: primary, replicas: isScanned ? item.replicas : []), .now)
            return true
        }
        if item.isRetry, !table.isDone, MonotonicTime.now.seconds(since: startedAt) > Self.maxRetrySeconds {
            (current, items) = (nil, items.dropFirst())
            let (server, name) = (item.subject.server, item.subject.table)
            try writer.commit(about: server) { record in
                record[server].tally.retries.removeAll { $0 == name }
                return true
            }
            return true
        }
        guard table.isDone else { return try table.advance(mayScan: table.doubtBytes < Inquiry.maxDoubtBytes) }
        (current, items) = (nil, items.dropFirst())
        let rest = UInt64(MonotonicTime.now.seconds(since: startedAt) * Self.restFactor * 1000)
        if item.isRetry {
            if try !recordRetry(table, at: item.subject.server) {
                resting[item.subject] = .inMilliseconds(max(rest, Self.retryMilliseconds))
            }
        } else if table.isGone {
            try recordGone(item, isKnown: keys?.goneAfterPass != nil)
        } else if let difference = item.difference, !table.isUnrepaired, !table.findings.isEmpty,
            try !record(table, at: item.subject.server, replacing: difference)
        {
            resting[item.subject] = .inMilliseconds(rest)
        }
        return true
    }

    /// Records what the retry of a table has found, and returns false if its reads have timed out again.
    private func recordRetry(_ table: TableComparison, at server: String) throws(FindingWriter.Refused) -> Bool {
        guard let finding = table.findings.first?.finding, finding.differs || !finding.hasTimedOut else { return false }
        let (name, primary) = (table.name, primary.serverUUID)
        let isProved = !table.isGone && (finding.differs || finding.unproven == nil)
        let difference = finding.differs ? writer.difference(of: finding, in: name, isComplete: !finding.hasTimedOut) : nil
        try writer.commit(about: server) { record in
            if isProved { record.endRetry(of: name, at: server, primary: primary, with: difference) }
            // Otherwise the table stays unproven until the next pass.
            record[server].tally.retries.removeAll { $0 == name }
            return true
        }
        return true
    }

    /// Only an operator can tell whether a table that a primary with a difference lacks is still wanted.
    private func recordGone(_ item: Item, isKnown: Bool) throws(FindingWriter.Refused) {
        let (server, table, precedesPass) = (item.subject.server, item.subject.table, precedesPass)
        guard var difference = item.difference else {
            return try writer.commit(about: server) { record in
                record[server].accepted.removeAll { $0.table == table }
                return true
            }
        }
        guard !isKnown, server != primary.serverUUID else { return }
        let lastPass = writer.record.lastPassNumber - (precedesPass ? 1 : 0)
        difference.summary = "it differed before it was renamed or dropped, and a pass must compare all tables"
        difference.sealedKeys = writer.sealer.sealRowKeys(TableFinding.Keys(signature: "", values: [], texts: [], goneAfterPass: lastPass))
        try replace(difference, at: server, requestsPass: !precedesPass)
    }

    /// Records what a scan has found, and returns whether the next check can do without a scan.
    private func record(_ table: TableComparison, at server: String, replacing old: RowRecord.Difference) throws(FindingWriter.Refused)
        -> Bool
    {
        let (name, isPrimary, precedesPass) = (table.name, server == primary.serverUUID, precedesPass)
        let findings = table.findings.map(\.finding)
        // What only a replica has is ignored, unless it is the primary that lacked it.
        if findings.allSatisfy({ !$0.differs && $0.unproven == nil }), !(isPrimary && table.hasExtraColumns) {
            try writer.commit(about: server) { record in
                guard record.lists(name, at: server) else { return true }
                record.clear(name, at: server)
                // Only a pass finds the tables that were not listed, or the gap in a table that has given its name to a new one.
                if record[server].differences.isEmpty, !precedesPass { record.isPassRequested = true }
                return true
            }
            return true
        }
        guard !isPrimary, let finding = findings.first else { return false }
        var new = old
        if finding.differs {
            new = writer.difference(of: finding, in: name, isComplete: true)
        } else {
            new.summary = "it differed, and its repair cannot be proved, because \(finding.unproven ?? "")"
        }
        let hasNewKeys = finding.firstKeys != nil
        if hasNewKeys || new.summary != old.summary { try replace(new, at: server) }
        return hasNewKeys
    }

    private func replace(_ difference: RowRecord.Difference, at server: String, requestsPass: Bool = false) throws(FindingWriter.Refused) {
        try writer.commit(about: server) { record in
            guard record.lists(difference.table, at: server) else { return true }
            record.add(difference, at: server)
            if requestsPass { record.isPassRequested = true }
            return true
        }
    }
}
