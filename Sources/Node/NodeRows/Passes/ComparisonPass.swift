import Common
import LogFormat
import NodeBase

/// Compares all tables of some replicas with the primary's, a step at a time: first all definitions, then all rows.
///
/// While a table's doubts wait for a lagging replica, the next tables are scanned. Tables are counted in their order, so ``checkpoint``
/// never passes a doubt, and any interruption is handled in one way: another pass continues from there.
final class ComparisonPass {
    /// Where a pass continues.
    struct Cursor: Codable, Equatable {
        /// Whether all definitions are compared.
        var isAtRows = false
        /// The first table that is not done. For the objects of a database the table is empty, and for the accounts both are.
        var database = "", table = ""
        /// How far that table is done.
        var position: TableComparison.Position?
        /// By `server_uuid`: why the part of that table before the position is not equal, as a clause; empty for a difference.
        var unequal: [String: String] = [:]
        /// The work before that table.
        var tableCount: UInt64 = 0, rowCount: UInt64 = 0

        /// Whether two cursors continue at the same row. The counts also grow if rows are read again.
        func hasPlace(of other: Cursor) -> Bool {
            (isAtRows, database, table) == (other.isAtRows, other.database, other.table) && position == other.position
        }
    }

    /// A cursor, and the findings before it by `server_uuid`.
    struct Checkpoint: Equatable {
        var cursor = Cursor()
        var tallies: [String: RowRecord.Tally] = [:]
    }

    private enum Work {
        case objects(ObjectComparison)
        /// - Parameter earlier: see ``Cursor/unequal``.
        case table(TableComparison, earlier: [String: String])
    }

    /// pt-table-checksum makes this table differ on purpose.
    private static let checksumsTable = TableName(database: "percona", table: "checksums")
    /// The most tables that wait for their doubts.
    private static let maxOpen = 64
    /// The statements for one more table take about as long as so many rows.
    private static let rowsForTable: UInt64 = 1000

    private let number: UInt64
    private let policy: RowRecord.Policy
    private let primary: ComparedServer
    private let replicas: [Round.Parties]
    private let writer: FindingWriter
    private var catalog: Catalog
    private var isListed = false
    private var open: [Work] = []
    /// The findings and the work before ``open``.
    private var counted: Checkpoint
    private var estimate: (tables: UInt64, rows: UInt64)?

    private(set) var checkpoint: Checkpoint
    private(set) var isDone = false

    init(number: UInt64, from checkpoint: Checkpoint, primary: ComparedServer, replicas: [Round.Parties], writer: FindingWriter) {
        (self.number, self.checkpoint, counted, policy) = (number, checkpoint, checkpoint, writer.record.policy)
        (self.primary, self.replicas, self.writer) = (primary, replicas, writer)
        let cursor = checkpoint.cursor
        catalog = Catalog(from: TableName(database: cursor.database, table: cursor.table))
        if !cursor.isAtRows, cursor.database.isEmpty { open = [.objects(ObjectComparison(in: "", primary: primary, replicas: replicas))] }
    }

    private var tables: [TableComparison] { open.compactMap { if case .table(let table, _) = $0 { table } else { nil } } }

    /// An estimate of the work that is done, the table that is being read, and the rows that were read.
    var progress: (percent: UInt64, table: TableName?, rows: UInt64) {
        let rows = tables.reduce(counted.cursor.rowCount) { $0 + $1.rowCount }
        let done = rows + counted.cursor.tableCount * Self.rowsForTable
        // Each table is visited twice.
        let total = estimate.map { $0.rows + 2 * $0.tables * Self.rowsForTable } ?? .max
        return (min(99, 100 * done / max(1, total)), tables.last?.name, rows)
    }

    /// Takes a step, and returns false if it only waits for a server. After an error, this pass must not be used again.
    ///
    /// - Throws: ``ComparisonFailure`` or ``FindingWriter/Refused``.
    func advance() throws -> Bool {
        let mayScan = tables.reduce(0) { $0 + $1.doubtBytes } < Inquiry.maxDoubtBytes
        var hasWorked = false
        for work in open where !hasWorked {
            switch work {
            case .objects(let objects): hasWorked = try objects.advance()
            case .table(let table, _):
                hasWorked = try table.advance(mayScan: mayScan)
                // A failover must not wait for the end of a large table to know.
                if hasWorked, !table.isDone { try publishNewDifferences(of: table) }
            }
        }
        while let first = open.first, try count(first) { open.removeFirst() }
        if !hasWorked, mayScan, !isListed, open.count < Self.maxOpen {
            try openNext()
            hasWorked = true
        }
        if isListed, open.isEmpty { endPhase() } else { moveCheckpoint() }
        return hasWorked
    }

    private func openNext() throws(ComparisonFailure) {
        if estimate == nil {
            do { estimate = try Catalog.estimate(at: primary) } catch {
                if case .lost = error { throw error }
                estimate = (0, 0)
            }
        }
        let cursor = counted.cursor
        switch try catalog.next(at: primary) {
        case nil: isListed = true
        case .database(let name):
            guard !cursor.isAtRows, !policy.skips(TableName(database: name, table: "*")) else { return }
            open.append(.objects(ObjectComparison(in: name, primary: primary, replicas: replicas)))
        case .table(let name, let engine):
            // Each server empties its MEMORY tables when it starts.
            guard engine != "MEMORY", name != Self.checksumsTable, !policy.skips(name) else { return }
            let isResumed = name == TableName(database: cursor.database, table: cursor.table)
            let goal: TableComparison.Goal =
                cursor.isAtRows ? .rows(after: isResumed ? cursor.position : nil) : .definitions
            open.append(
                .table(TableComparison(of: name, goal, primary: primary, replicas: replicas), earlier: isResumed ? cursor.unequal : [:]))
        }
    }

    private func endPhase() {
        let last = counted.cursor
        isDone = last.isAtRows
        counted.cursor = Cursor(isAtRows: true, tableCount: last.tableCount, rowCount: last.rowCount)
        (checkpoint, catalog, isListed) = (counted, Catalog(from: TableName(database: "", table: "")), false)
    }

    private func moveCheckpoint() {
        var cursor = Cursor(isAtRows: counted.cursor.isAtRows, tableCount: counted.cursor.tableCount, rowCount: counted.cursor.rowCount)
        switch open.first {
        case nil: return
        case .objects(let objects): cursor.database = objects.database
        case .table(let table, let earlier):
            (cursor.database, cursor.table, cursor.position) = (table.name.database, table.name.table, table.position)
            cursor.rowCount += table.rowCount
            guard cursor.position != nil else { break }
            cursor.unequal = earlier
            for (server, finding) in table.findings where earlier[server] != "" {
                cursor.unequal[server] = finding.differs ? "" : finding.unproven ?? earlier[server]
            }
        }
        checkpoint = Checkpoint(cursor: cursor, tallies: counted.tallies)
    }

    // MARK: - Findings

    private func commit(about server: String, _ change: @escaping @Sendable (inout RowRecord) -> Void) throws(FindingWriter.Refused) {
        try writer.commit(about: server) { [number] record in
            guard record.pass?.number == number, record.pass?.servers[server] != nil else { return false }
            change(&record)
            return true
        }
    }

    private func publishNewDifferences(of table: TableComparison) throws(FindingWriter.Refused) {
        for (server, finding) in table.findings where finding.differs {
            let record = writer.record
            guard !record.lists(table.name, at: server), !record.mayDiffer(primary.serverUUID, in: table.name) else { continue }
            let difference = writer.difference(of: finding, in: table.name, isComplete: false)
            try commit(about: server) { $0.add(difference, at: server) }
        }
    }

    /// Adds the findings of some work if it is done, and returns whether it is.
    private func count(_ work: Work) throws(FindingWriter.Refused) -> Bool {
        switch work {
        case .objects(let objects):
            guard objects.isDone else { return false }
            for parties in replicas {
                let subject = objects.database.isEmpty ? "the accounts" : "the objects of \(objects.database)"
                guard let reason = objects.unproven else { break }
                counted.tallies[parties.replica.serverUUID, default: RowRecord.Tally()].unproven.append("\(subject): \(reason)")
            }
            for (server, missing) in objects.missing {
                for object in missing { counted.tallies[server, default: RowRecord.Tally()].missingObjects.append(object) }
            }
        case .table(let table, let earlier):
            guard table.isDone else { return false }
            guard !table.isGone else { return true }
            if counted.cursor.isAtRows {
                for (server, finding) in table.findings { try count(finding, earlier: earlier[server], of: table.name, at: server) }
            } else {
                try publishNewDifferences(of: table)
            }
            counted.cursor.tableCount += 1
            counted.cursor.rowCount += table.rowCount
        }
        return true
    }

    private func count(_ finding: TableFinding, earlier: String?, of table: TableName, at server: String) throws(FindingWriter.Refused) {
        var tally = counted.tallies[server] ?? RowRecord.Tally()
        let isReference = !writer.record.mayDiffer(primary.serverUUID, in: table)
        if finding.differs || earlier == "" {
            if finding.differs, isReference {
                let difference = writer.difference(of: finding, in: table, isComplete: earlier != "")
                try commit(about: server) { $0.add(difference, at: server) }
            }
            let record = writer.record
            if !isReference {
                tally.addUnproven(table, because: "the primary may be missing rows in it", isTemporary: false)
            } else if record[server].hasUnlisted, !record.lists(table, at: server), !record[server].accepts(table) {
                tally.unlisted += 1
            }
        } else if let reason = finding.unproven ?? earlier {
            // The cursor does not store whether the reads before an interruption have timed out.
            tally.addUnproven(table, because: reason, isTemporary: finding.hasTimedOut || finding.unproven == nil)
        } else if isReference {
            try commit(about: server) { $0.clear(table, at: server) }
        }
        counted.tallies[server] = tally
    }
}
