import Common

/// Reads a table in chunks of its key, on the primary and on the replicas. Equal counts and sums settle a chunk. Otherwise it lists the
/// chunk on both servers, and the keys with other hashes are doubts for an ``Inquiry``.
struct TableScan {
    /// A replica that takes part.
    typealias Member = (server: ComparedServer, pair: TablePair)

    /// What a chunk has shown about one replica.
    struct Result {
        var doubts: [RowKey] = []
        /// Why a part of the chunk is not covered by the doubts, as a clause.
        var unproven: String?
    }

    /// A chunk should take this long, so that it is far from the limit of a statement.
    private static let targetSeconds = 0.05
    private static let firstChunkRows = 500, maxChunkRows = 20_000
    /// A listing has room for so many rows that were inserted after the chunk was measured.
    private static let spareRows = 1000

    let key: TableKey
    /// The primary's highest key at the start; nil if it had no rows. Later rows arrive through the log, so a growing table has an end.
    private let top: RowKey?
    /// Where the next chunk begins.
    private(set) var origin: Inquiry.Origin
    private(set) var isAtEnd: Bool
    private var chunkRows = Self.firstChunkRows

    /// - Parameter low: the key after which the scan begins; nil for the first row.
    init(of pair: TablePair, by key: TableKey, after low: RowKey?, at primary: ComparedServer) throws(ComparisonFailure) {
        (self.key, origin) = (key, Inquiry.Origin(low: low))
        top = try primary.texts(
            "SELECT \(key.selection) FROM \(pair.source(isPrimary: true)) ORDER BY \(key.order(isReversed: true)) LIMIT 1"
        ).first
        isAtEnd = top == nil || top == low
    }

    /// The keys of a replica that come after the primary's last one. They must be read before the table grows.
    func keysAboveTop(at member: Member) throws(ComparisonFailure) -> [RowKey] {
        try member.server.texts(
            "SELECT \(key.selection) FROM \(member.pair.source(isPrimary: false)) WHERE \(key.condition(after: top, through: nil)) "
                + "ORDER BY \(key.order(isReversed: true)) LIMIT \(Self.spareRows)"
        ).reversed()
    }

    /// Compares the next chunk. After an error, the same rows come again in smaller chunks.
    ///
    /// - Returns: about how many rows it had, and a result for each member.
    mutating func compareChunk(at primary: ComparedServer, _ members: [Member]) throws(ComparisonFailure) -> (
        rows: UInt64, results: [Result]
    ) {
        let size = chunkRows
        chunkRows = max(1, size / 8)
        let boundary = try primary.texts(
            "SELECT \(key.selection) FROM \(members[0].pair.source(isPrimary: true)) WHERE \(key.condition(after: origin.low, through: top)) "
                + "ORDER BY \(key.order()) LIMIT \(size - 1), 1")
        let high = boundary.first ?? top
        guard high != origin.low else { throw .unreadable(server: primary.name, reason: "it cannot be read in the order of its key") }
        var chunk = Chunk(
            key: key, condition: key.condition(after: origin.low, through: high), limit: 2 * size + Self.spareRows, primary: primary)
        var results: [Result] = []
        for member in members {
            do { results.append(try chunk.compare(member)) } catch {
                guard case .warned(_, let reason) = error else { throw error }
                results.append(Result(unproven: reason))
            }
        }
        chunkRows = max(1, min(Self.maxChunkRows, 4 * size, Int(Double(size) * Self.targetSeconds / max(chunk.seconds, 1e-4))))
        (origin, isAtEnd) = (Inquiry.Origin(chunk: origin.chunk + 1, low: high), high == top)
        return (chunk.rowCount, results)
    }

    /// One range of keys. The primary is read once for all replicas with the same columns.
    private struct Chunk {
        let key: TableKey
        let condition: String
        /// The most rows of a listing.
        let limit: Int
        let primary: ComparedServer
        var rowCount: UInt64 = 0
        /// The time of the slowest sum.
        var seconds = 0.0
        var sums: [String: [String]] = [:]
        var listings: [String: [[String]]] = [:]

        mutating func compare(_ member: Member) throws(ComparisonFailure) -> Result {
            let (replica, pair, hash) = (member.server, member.pair, member.pair.hash)
            if sums[hash] == nil {
                sums[hash] = try pair.sum(where: condition, at: primary, isPrimary: true)
                (rowCount, seconds) = (sums[hash]?.first.flatMap { UInt64($0) } ?? 0, max(seconds, primary.lastSeconds))
            }
            do {
                let sum = try pair.sum(where: condition, at: replica, isPrimary: false)
                seconds = max(seconds, replica.lastSeconds)
                if sum == sums[hash] { return Result() }
            } catch {
                // The replica may have far more rows in this range, and a listing has a limit.
                guard case .slow = error else { throw error }
                seconds = max(seconds, replica.lastSeconds)
            }
            if listings[hash] == nil {
                listings[hash] = try pair.list(by: key, where: condition, limit: limit, at: primary, isPrimary: true)
            }
            let (own, theirs) = (
                listings[hash] ?? [], try pair.list(by: key, where: condition, limit: limit, at: replica, isPrimary: false)
            )
            let common = Set(own).intersection(theirs)
            var seen = Set<RowKey>()
            let doubts = (own + theirs).filter { !common.contains($0) }.map { Array($0.dropLast()) }.filter { seen.insert($0).inserted }
            return Result(doubts: doubts, unproven: max(own.count, theirs.count) < limit ? nil : "a range of its key has too many rows")
        }
    }
}
