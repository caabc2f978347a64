import Common
import LogFormat

/// The changes that were undone on a server, by GTID and row. The transaction that undoes them also stores this, in a table beside
/// ``RunProgress``. So replicas have it too, and nothing is undone twice after a failover or with another selection.
///
/// A row of the table has a GTID and eight bytes for each change (``RowImages/digest(before:after:identity:changed:)``). It counts while
/// its run is in the table of runs.
final class UndoMemory {
    private static let digestBytes = 8
    /// An entry of ``known`` has the number of the pass above these bits, and in them how often that pass has taken it.
    private static let takenBits: Int32 = 24
    private static let maxDigestsInRow = 4096
    private static let maxStatementBytes = 256 << 10

    private let target: Target
    /// Nil if none of the transactions was undone before.
    private var known: FingerprintTable?
    /// How often the changes were read before.
    private var pass: Int32 = 0
    private var statement = ByteSink(capacity: 1 << 12)

    private static func table(on target: Target) -> String { "\(target.progressDatabase).\(RunProgress.memoryTableName)" }

    /// Reads what the target knows of some transactions.
    ///
    /// - Parameter later: Transactions that are not undone now, but may have been undone before.
    /// - Throws: if it cannot be known which of their rows were undone.
    init(of names: TransactionNames, later: TransactionNames? = nil, on target: Target, temporaryFolder: String) throws(ToolError) {
        self.target = target
        guard try target.hasOwnTable(RunProgress.memoryTableName), try target.hasOwnTable(RunProgress.tableName) else { return }
        func digests(_ list: TransactionNames?) -> Set<UInt64> {
            guard let list, list.count > 0 else { return [] }
            return Set((1...UInt64(list.count)).lazy.map { TransactionNames.digest(list[$0]) })
        }
        let (selected, others) = (digests(names), digests(later))
        let layouts = Set(target.definitions.tables.map(\.layoutDigest))
        var (count, altered): (UInt64, String?) = (0, nil)
        try Self.read("LENGTH(digests), layouts", on: target) { name, row in
            guard selected.contains(name) || others.contains(name) else { return }
            count += (UInt64(String(decoding: row[1] ?? [], as: UTF8.self)) ?? 0) / UInt64(Self.digestBytes)
            if selected.contains(name), !layouts.isSuperset(of: Self.digests(in: row[2] ?? [])) {
                altered = String(decoding: row[0] ?? [], as: UTF8.self)
            }
        }
        if let altered {
            throw ToolError(
                .failure, file: target.name,
                "an earlier run undid rows of \(altered), but they cannot be identified: their table has no key and was altered later",
                hint: "exclude that transaction with --exclude-gtid")
        }
        if count > 0 {
            known = try FingerprintTable(capacity: count, in: temporaryFolder)
            var failure: ToolError?
            try Self.read("digests", on: target) { name, row in
                guard failure == nil, selected.contains(name) || others.contains(name) else { return }
                do throws(ToolError) {
                    for digest in Self.digests(in: row[1] ?? []) { _ = try known?.update(Self.key(digest, name)) { $0.rowDelta += 1 } }
                } catch { failure = error }
            }
            if let failure { throw failure }
        }
        try target.query("COMMIT")
    }

    private static func read(_ columns: String, on target: Target, _ take: (_ name: UInt64, [[UInt8]?]) -> Void) throws(ToolError) {
        var query = ByteSink(capacity: 256)
        query.append(utf8: "SELECT gtid, \(columns) FROM \(table(on: target)) WHERE run IN (SELECT run FROM \(target.progressTable))")
        try target.execute(query) { take(TransactionNames.digest(String(decoding: $0[0] ?? [], as: UTF8.self)), $0) }
    }

    private static func digests(in bytes: [UInt8]) -> [UInt64] {
        bytes.withUnsafeBytes { bytes in
            (0..<bytes.count / digestBytes).map {
                UInt64(littleEndian: bytes.loadUnaligned(fromByteOffset: $0 * digestBytes, as: UInt64.self))
            }
        }
    }

    private static func key(_ digest: UInt64, _ name: UInt64) -> Chain { Chain(low: digest ^ name, high: name) }

    var isEmpty: Bool { known == nil }

    /// Whether a change was undone before. If a transaction has several equal changes, this is true as often as they were undone.
    ///
    /// - Parameter name: The ``TransactionNames/digest(_:)`` of its transaction.
    func take(_ digest: UInt64, of name: UInt64) throws(ToolError) -> Bool {
        guard let entry = try known?.find(Self.key(digest, name)) else { return false }
        let first = pass << Self.takenBits
        let taken = max(entry.requiredCount, first)
        guard taken - first < entry.rowDelta else { return false }
        _ = try known?.update(Self.key(digest, name)) { $0.requiredCount = taken + 1 }
        return true
    }

    /// Lets ``take(_:of:)`` begin again.
    func beginPass() { pass += 1 }

    /// The ``TransactionNames/digest(_:)`` of each transaction that was undone, wholly or in part.
    static func undoneTransactions(on target: Target) throws(ToolError) -> Set<UInt64> {
        guard try target.hasOwnTable(RunProgress.memoryTableName), try target.hasOwnTable(RunProgress.tableName) else { return [] }
        var names: Set<UInt64> = []
        try read("1", on: target) { name, _ in names.insert(name) }
        try target.query("COMMIT")
        return names
    }

    /// What is stored for one column of a change whose other columns are not undone with it.
    static func ofColumn(_ name: String, _ digest: UInt64) -> UInt64 { digest &+ TransactionNames.digest(name.lowercased()) }

    /// What is stored for a change.
    static func digests(of change: RowChanges.Change) -> [UInt64] {
        change.isPartial ? change.changed.map { ofColumn(change.table.names[$0], change.digest) } : [change.digest]
    }

    /// What is stored for a change whose row had its old values already. It does not count as undone, because a later run may undo the
    /// change that has brought these values back.
    static func ofOldRow(_ digest: UInt64) -> UInt64 { ~digest }

    /// Stores changes that the open transaction has undone.
    ///
    /// - Parameter isOld: Whether the row of a change had its old values already.
    func store(_ indices: [Int], of changes: RowChanges, _ names: TransactionNames, run: String, isOld: (Int) -> Bool = { _ in false })
        throws(ToolError)
    {
        // A statement ends with the row that passes this size. A digest has two characters for each byte.
        let maxBytes = min(Self.maxStatementBytes, target.maxStatementBytes / 4)
        let maxDigests = max(1, min(Self.maxDigestsInRow, maxBytes / (2 * Self.digestBytes)))
        var undone: [(index: Int, digest: UInt64)] = []
        for index in indices {
            for digest in Self.digests(of: changes[index]) { undone.append((index, isOld(index) ? Self.ofOldRow(digest) : digest)) }
        }
        var start = 0
        statement.removeAll()
        while start < undone.count {
            let transaction = changes[undone[start].index].source.transaction
            let part = undone[start...].prefix(maxDigests).prefix { changes[$0.index].source.transaction == transaction }
            start = part.endIndex
            statement.append(utf8: statement.count == 0 ? "INSERT INTO \(Self.table(on: target)) VALUES " : ",")
            statement.append(utf8: "(NULL,'\(run)',\(SQLText.quoted(names[transaction])),\(target.quotedUser),UTC_TIMESTAMP(),x'")
            // The digest of a row without a key covers all its columns, so an ALTER TABLE can change it.
            let keyless = Set(part.lazy.map { changes[$0.index].table }.filter { !$0.layout.hasKey }.map(\.target.layoutDigest))
            keyless.sorted().map(\.littleEndian).withUnsafeBytes { statement.append(hex: $0) }
            statement.append("',x'")
            part.map(\.digest.littleEndian).withUnsafeBytes {
                statement.append(hex: $0)
            }
            statement.append("')")
            guard start == undone.count || statement.count >= maxBytes else { continue }
            try target.execute(statement)
            statement.removeAll()
        }
    }
}

extension TableSchema {
    /// A digest of the names of the table, and of the names and types of its columns.
    var layoutDigest: UInt64 {
        let parts = [database, name] + columns.flatMap { [$0.name, $0.type, $0.charset?.name ?? ""] }
        return TransactionNames.digest(parts.joined(separator: "\0"))
    }
}
