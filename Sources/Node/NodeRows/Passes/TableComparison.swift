import Common

/// Compares one table of the primary with the same table of some replicas, a step at a time: first the definitions, then the rows.
///
///     definitions ──▶ scanning ──▶ settling ──▶ done
///        ▲   └──▶ columns ─┐       a replica seems to lack columns
///        └─────────────────┘       also after a definition has changed
final class TableComparison {
    /// How much is compared.
    enum Goal: Equatable {
        case definitions
        /// - Parameter after: where an earlier scan has ended.
        case rows(after: Position?)
        /// Whether a difference is repaired. The table is scanned only if the keys of that difference agree.
        case repair(keys: TableFinding.Keys?)
    }

    /// A key up to which the table is compared.
    struct Position: Codable, Equatable {
        /// See ``TableKey/signature``.
        var signature: String
        var key: RowKey
    }

    private enum Stage { case definitions, columns, probing, scanning, settling, done }

    private struct Side {
        let parties: Round.Parties
        var finding = TableFinding()
        var pair: TablePair?
        var inquiry: Inquiry?
        /// Whether nothing more is read at this replica.
        var hasEnded = false
    }

    /// A table is unproven after its definitions were read this many more times, or after this many timeouts in a row.
    private static let maxReloads = 3, maxTimeouts = 8

    let name: TableName
    private let goal: Goal
    private let primary: ComparedServer
    private var sides: [Side]
    private var stage = Stage.definitions
    private var scan: TableScan?
    private var start: Position?
    private var reloads = 0, timeouts = 0
    private var hasProbed = false

    /// The rows that were read on the primary.
    private(set) var rowCount: UInt64 = 0
    /// Whether a key of ``Goal/repair(keys:)`` does not agree yet. The findings are then incomplete.
    private(set) var isUnrepaired = false
    /// Whether the primary does not have the table. The findings then say nothing.
    private(set) var isGone = false
    /// Whether a replica has a column that the primary lacks.
    private(set) var hasExtraColumns = false

    init(of name: TableName, _ goal: Goal, primary: ComparedServer, replicas: [Round.Parties]) {
        (self.name, self.goal, self.primary, sides) = (name, goal, primary, replicas.map { Side(parties: $0) })
        if case .rows(let position) = goal { start = position }
    }

    var isDone: Bool { stage == .done }
    var doubtCount: Int { sides.reduce(0) { $0 + ($1.inquiry?.doubtCount ?? 0) } }
    var doubtBytes: Int { sides.reduce(0) { $0 + ($1.inquiry?.doubtBytes ?? 0) } }
    /// By the replica's `server_uuid`.
    var findings: [(serverUUID: String, finding: TableFinding)] { sides.map { ($0.parties.replica.serverUUID, $0.finding) } }

    /// Where another comparison could continue: before every doubt that is not settled. Nil for the first row.
    var position: Position? {
        guard let scan else { return start }
        let origin = sides.compactMap { $0.inquiry?.oldestOrigin }.min { $0.chunk < $1.chunk } ?? scan.origin
        return origin.low.map { Position(signature: scan.key.signature, key: $0) }
    }

    /// Takes a step, and returns false if it only waits for a server.
    ///
    /// - Parameter mayScan: false while too many doubts are not settled.
    /// - Throws: only ``ComparisonFailure/lost(server:_:)``.
    func advance(mayScan: Bool = true) throws(ComparisonFailure) -> Bool {
        do {
            switch stage {
            case .definitions: try readDefinitions()
            case .columns, .probing, .settling: return try settle(expectsMore: false) || endStage()
            case .scanning:
                if try settle(expectsMore: mayScan) { return true }
                guard mayScan else { return false }
                try scanChunk()
            case .done: return false
            }
        } catch { try recover(from: error) }
        return true
    }

    /// The places of the sides that are still read.
    private var active: [Int] { sides.indices.filter { !sides[$0].hasEnded } }

    private func end(_ index: Int, unproven reason: String? = nil) {
        (sides[index].hasEnded, sides[index].inquiry) = (true, nil)
        if let reason { sides[index].finding.unproven = reason }
    }

    // MARK: - Definitions

    /// Keys and the engine matter only for rows.
    private func definition(at server: ComparedServer) throws(ComparisonFailure) -> ComparedTable {
        guard goal == .definitions else { return try ComparedTable(name, at: server) }
        return ComparedTable(name: name, columns: try ComparedTable.columns(of: name, at: server), keys: [])
    }

    private func readDefinitions() throws(ComparisonFailure) {
        let own = try definition(at: primary)
        var pairs: [Int: TablePair] = [:]
        for index in active { pairs[index] = TablePair(primary: own, replica: try definition(at: sides[index].parties.replica)) }
        hasExtraColumns = pairs.values.contains { $0.replica.storedColumns.contains { own.column(like: $0) == nil } }
        guard !own.columns.isEmpty else { return (isGone, stage) = (true, .done) }
        for (index, pair) in pairs {
            sides[index].pair = pair
            guard !pair.missingColumns.isEmpty else { continue }
            guard reloads < Self.maxReloads else {
                end(index, unproven: "its definition keeps changing")
                continue
            }
            sides[index].inquiry = Inquiry(about: .columns(of: name), sides[index].parties)
            sides[index].inquiry?.add(pair.missingColumns.map { [$0.foldedName] })
        }
        guard doubtCount == 0 else { return stage = .columns }
        guard goal != .definitions else { return stage = .done }
        try beginRows(by: own.keys.first)
    }

    private func beginRows(by key: TableKey?) throws(ComparisonFailure) {
        for index in active {
            guard let pair = sides[index].pair else { continue }
            // Other engines lock the table for a read, and show changes before their commit. BLACKHOLE has no rows at all.
            if pair.primary.engine != "InnoDB" || !["InnoDB", "BLACKHOLE"].contains(pair.replica.engine) {
                end(index, unproven: "its engine is \(pair.primary.engine == "InnoDB" ? pair.replica.engine : pair.primary.engine)")
            } else if key != nil, pair.replicaKey == nil {
                end(index, unproven: "its key has other columns, types or collations")
            } else {
                let retyped = pair.retypedColumns.map(\.name)
                if !retyped.isEmpty { sides[index].finding.unproven = "columns have another type: \(TableFinding.list(retyped))" }
                if sides[index].finding.key?.signature != key?.signature { sides[index].finding.rows = [] }
                sides[index].finding.key = key
                sides[index].inquiry = Inquiry(about: .rows(pair), sides[index].parties, known: sides[index].finding.rows)
            }
        }
        guard let key, let pair = active.first.flatMap({ sides[$0].pair }) else {
            for index in active { sides[index].inquiry?.add([TablePair.wholeTable, TablePair.wholeTableWithJSON]) }
            return stage = .settling
        }
        if case .repair(let keys?) = goal, !hasProbed, keys.signature == key.signature {
            for index in active { sides[index].inquiry?.add(keys.values) }
            return stage = .probing
        }
        let begun = try TableScan(of: pair, by: key, after: start?.signature == key.signature ? start?.key : nil, at: primary)
        var above: [(index: Int, keys: [RowKey])] = []
        for (index, member) in members { above.append((index, try begun.keysAboveTop(at: member))) }
        for (index, keys) in above { sides[index].inquiry?.add(keys, from: begun.origin) }
        (scan, stage) = (begun, begun.isAtEnd ? .settling : .scanning)
    }

    // MARK: - Rows

    private var members: [(index: Int, member: TableScan.Member)] {
        active.compactMap { index in sides[index].pair.map { (index, (sides[index].parties.replica, $0)) } }
    }

    private func scanChunk() throws(ComparisonFailure) {
        let members = members
        guard let origin = scan?.origin, !members.isEmpty, let chunk = try scan?.compareChunk(at: primary, members.map(\.member)) else {
            return stage = .settling
        }
        (rowCount, timeouts) = (rowCount + chunk.rows, 0)
        for ((index, _), result) in zip(members, chunk.results) {
            sides[index].inquiry?.add(result.doubts, from: origin)
            if let reason = result.unproven { sides[index].finding.unproven = reason }
        }
        if scan?.isAtEnd == true { stage = .settling }
    }

    /// Advances the inquiries, and returns whether one of them has taken a step.
    private func settle(expectsMore: Bool) throws(ComparisonFailure) -> Bool {
        var hasWorked = false
        for index in active where try sides[index].inquiry?.advance(expectsMore: expectsMore) == true {
            hasWorked = true
            if stage == .scanning || stage == .settling { recordRows(at: index) }
        }
        return hasWorked
    }

    private func recordRows(at index: Int) {
        guard let inquiry = sides[index].inquiry else { return }
        if inquiry.hasTimedOut { sides[index].finding.hasTimedOut = true }
        guard sides[index].finding.key == nil else {
            sides[index].finding.rows = inquiry.differences
            if let reason = inquiry.unproven { sides[index].finding.unproven = reason }
            if inquiry.isFull { end(index) }
            return
        }
        if let whole = inquiry.differences.first(where: { $0.key == TablePair.wholeTable }) {
            (sides[index].finding.flaw, sides[index].finding.rows) = ("it has other rows, and no usable key to name them", [whole])
        } else if let reason = inquiry.unproven ?? (inquiry.differences.isEmpty ? nil : "its JSON has another text") {
            sides[index].finding.unproven = "it has no usable key, and \(reason)"
        }
    }

    /// Goes on once all doubts are settled, and returns whether they are.
    private func endStage() -> Bool {
        guard doubtCount == 0 else { return false }
        switch stage {
        case .columns:
            for index in active {
                let missing = sides[index].inquiry?.differences.filter { $0.kind == .missing }.map { $0.key[0] } ?? []
                guard !missing.isEmpty else { continue }
                let count = sides[index].pair?.missingColumns.count ?? 0
                let isWholeTable = sides[index].pair?.replica.columns.isEmpty == true && missing.count == min(Inquiry.maxDifferences, count)
                sides[index].finding = TableFinding(flaw: TableFinding.flaw(missing: missing, isWholeTable: isWholeTable))
                end(index)
            }
            reload()
        case .probing:
            hasProbed = true
            isUnrepaired = sides.contains { $0.inquiry?.differences.isEmpty == false || $0.inquiry?.unproven != nil }
            if isUnrepaired { stage = .done } else { reload() }
        default: stage = .done
        }
        return true
    }

    /// Begins again with the definitions. The scan continues before its first doubt that is not settled.
    private func reload() {
        (start, scan, reloads) = (position, nil, reloads + 1)
        for index in sides.indices { sides[index].inquiry = nil }
        stage = active.isEmpty ? .done : .definitions
    }

    private func recover(from failure: ComparisonFailure) throws(ComparisonFailure) {
        let isLasting: Bool
        switch failure {
        case .lost: throw failure
        case .slow:
            timeouts += 1
            guard timeouts >= Self.maxTimeouts else { return }
            (isLasting, timeouts) = (true, 0)
        case .warned, .unreadable: isLasting = reloads >= Self.maxReloads
        }
        let (server, reason) = failure.cause
        for index in active where isLasting && [primary.name, sides[index].parties.replica.name].contains(server) {
            end(index, unproven: reason)
            if case .slow = failure { sides[index].finding.hasTimedOut = true }
        }
        reload()
    }
}
