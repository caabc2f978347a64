import Common
import LogFormat
import NodeBase

/// Finds out whether the listed differences are repaired. It judges a table's stored keys, and scans the table only once they agree.
final class RepairCheck {
    /// A difference of a server, and the replicas that are compared with the primary to check it.
    struct Item {
        let serverUUID: String
        let difference: RowRecord.Difference
        let replicas: [Round.Parties]
    }

    private let primary: ComparedServer
    private let writer: FindingWriter
    private var items: ArraySlice<Item>
    private var comparison: TableComparison?

    /// - Parameter replicas: all registered ones by their `server_uuid`, with nil for one that cannot be compared now.
    init(primary: ComparedServer, replicas: [String: Round.Parties?], writer: FindingWriter) {
        (self.primary, self.writer) = (primary, writer)
        let record = writer.record
        var all: [Item] = []
        for case (let server, let parties?) in replicas {
            for difference in record[server].differences where !record.mayDiffer(primary.serverUUID, in: difference.table) {
                all.append(Item(serverUUID: server, difference: difference, replicas: [parties]))
            }
        }
        // A primary that was promoted with a difference is repaired once it agrees with every server that had the right rows.
        for difference in record[primary.serverUUID].differences {
            let witnesses = replicas.filter { server, _ in
                !record.mayDiffer(server, in: difference.table) && !record[server].hadFilter
                    && !record[server].accepted.contains(difference.table)
            }
            let present = witnesses.values.compactMap(\.self)
            guard !present.isEmpty, present.count == witnesses.count else { continue }
            all.append(Item(serverUUID: primary.serverUUID, difference: difference, replicas: present))
        }
        items = all[...]
    }

    var isDone: Bool { items.isEmpty }

    /// Takes a step, and returns false if it only waits for a server. After an error, this check must not be used again.
    ///
    /// - Throws: ``ComparisonFailure`` or ``FindingWriter/Refused``.
    func advance() throws -> Bool {
        guard let item = items.first else { return false }
        let table =
            comparison
            ?? TableComparison(
                of: item.difference.table, .repair(keys: writer.sealer.openRowKeys(item.difference.sealedKeys)), primary: primary,
                replicas: item.replicas)
        comparison = table
        guard table.isDone else { return try table.advance(mayScan: table.doubtCount < Inquiry.maxDoubts) }
        (comparison, items) = (nil, items.dropFirst())
        if !table.isUnrepaired { try record(table, for: item) }
        return true
    }

    private func record(_ table: TableComparison, for item: Item) throws(FindingWriter.Refused) {
        let (server, name, isPrimary) = (item.serverUUID, table.name, item.serverUUID == primary.serverUUID)
        let findings = table.findings.map(\.finding)
        // What only a replica has is ignored, unless it is the primary that lacked it.
        if findings.allSatisfy({ !$0.differs && $0.unproven == nil }), !(isPrimary && table.hasExtraColumns) {
            try writer.commit(about: server) { record in
                guard record.lists(name, at: server) else { return true }
                record.clear(name, at: server)
                // Only a pass finds the tables that were not listed, or proves that a filter has dropped nothing else.
                if record[server].isMarked, record[server].differences.isEmpty, !isPrimary { record.isPassRequested = true }
                return true
            }
        } else if let finding = findings.first, finding.differs, !isPrimary {
            let difference = writer.difference(of: finding, in: name, isComplete: true)
            // A table that is written all the time must not cause an entry of the log each minute.
            guard difference.summary != item.difference.summary || !difference.sealedKeys.isEmpty else { return }
            try writer.commit(about: server) { record in
                if record.lists(name, at: server) { record.add(difference, at: server) }
                return true
            }
        }
    }
}
