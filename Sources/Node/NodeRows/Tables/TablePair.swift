import Common
import MySQLClient

/// One table on the primary and on one replica, and the queries that read the same columns of the same rows on both.
///
/// Columns and indexes that only the replica has are ignored, so a schema change that visits one server after the other raises no alarm.
struct TablePair: Hashable {
    /// The two sums of a table without a usable key stand for its rows. Only the first one can prove a difference, because the sum of JSON
    /// cannot ignore the last digit of a number.
    static let wholeTable: RowKey = ["rows"], wholeTableWithJSON: RowKey = ["json"]

    let primary: ComparedTable
    let replica: ComparedTable
    /// The primary's stored columns that the replica has with a comparable type.
    private let columns: [ComparedColumn]

    init(primary: ComparedTable, replica: ComparedTable) {
        (self.primary, self.replica) = (primary, replica)
        columns = primary.storedColumns.filter { replica.column(like: $0).map($0.isComparable) == true }
    }

    /// Nil if the table has no usable key on the primary.
    var key: TableKey? { primary.keys.first }
    /// Nil if the replica cannot be read by the primary's key.
    var replicaKey: TableKey? { key.flatMap { replica.keys.first(where: $0.isComparable) } }

    /// The primary's stored columns that the replica lacks.
    var missingColumns: [ComparedColumn] { primary.storedColumns.filter { replica.column(like: $0) == nil } }
    /// The primary's stored columns that are left out, because they have another type on the replica.
    var retypedColumns: [ComparedColumn] { primary.storedColumns.filter { !columns.contains($0) && replica.column(like: $0) != nil } }

    /// The hash of a row. Pairs with the same one can share the primary's responses.
    var hash: String { RowChecksum.hash(of: columns.map(\.hashed)) }
    private var hashWithoutJSON: String { RowChecksum.hash(of: columns.filter { $0.kind != .json }.map(\.hashed)) }

    /// What follows FROM on one of the servers.
    func source(isPrimary: Bool) -> String {
        primary.name.quoted + ((isPrimary ? key : replicaKey).map { " FORCE INDEX (\(SQLText.identifier($0.index)))" } ?? "")
    }

    /// The number of the rows in a range, and the sum of their hashes.
    func sum(where condition: String, at server: ComparedServer, isPrimary: Bool) throws(ComparisonFailure) -> [String] {
        try server.texts("SELECT \(RowChecksum.countAndSum(of: hash)) FROM \(source(isPrimary: isPrimary)) WHERE \(condition)").first ?? []
    }

    /// The keys of the first rows in a range, each followed by the row's hash.
    ///
    /// - Throws: ``ComparisonFailure/slow(server:)`` if they exceed the limit of a ``KeyListing``, so that a smaller range is read.
    func list(by key: TableKey, where condition: String, limit: Int, at server: ComparedServer, isPrimary: Bool)
        throws(ComparisonFailure) -> [[String]]
    {
        var listing = KeyListing()
        try server.read(
            "SELECT \(key.selection), \(hash) FROM \(source(isPrimary: isPrimary)) WHERE \(condition) ORDER BY \(key.order()) LIMIT \(limit)"
        ) { listing.append($0.map(\.text)) }
        guard let rows = listing.rows else { throw .slow(server: server.name) }
        return rows
    }

    /// The rows that a server has with some keys, from one query.
    func versions(of keys: ArraySlice<RowKey>, at server: ComparedServer, isPrimary: Bool) throws(ComparisonFailure) -> [RowKey: RowVersion]
    {
        let (source, documents) = (source(isPrimary: isPrimary), columns.filter { $0.kind == .json }.map(\.quoted))
        guard let key else {
            let hashes = documents.isEmpty ? [hash] : [hashWithoutJSON, hash]
            let row = try server.texts("SELECT \(hashes.map(RowChecksum.countAndSum).joined(separator: ", ")) FROM \(source)").first ?? []
            return [Self.wholeTable: RowVersion(sum: Array(row.prefix(2))), Self.wholeTableWithJSON: RowVersion(sum: row)]
        }
        let selection = ([key.selection, hashWithoutJSON] + documents).joined(separator: ", ")
        var found: [RowKey: RowVersion] = [:]
        try server.read("SELECT \(selection) FROM \(source) WHERE \(keys.map(key.condition(at:)).joined(separator: " OR "))") { row in
            let values = row.dropFirst(key.parts.count)
            found[row.prefix(key.parts.count).map(\.text)] = RowVersion(hash: values.first?.text ?? "", documents: values.dropFirst())
        }
        return found
    }
}

/// Collects the keys and hashes of a chunk as they arrive, up to a limit in bytes.
struct KeyListing {
    /// The listing of the smallest chunk always fits: it has about 1,000 keys of at most 3,072 bytes, in hexadecimal.
    static let maxBytes: Int = 8 << 20

    /// Nil once the limit is exceeded.
    private(set) var rows: [[String]]? = []
    private var byteCount = 0

    mutating func append(_ row: [String]) {
        byteCount += row.byteCount
        if byteCount > Self.maxBytes { rows = nil } else { rows?.append(row) }
    }
}
