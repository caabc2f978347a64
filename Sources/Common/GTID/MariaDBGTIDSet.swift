/// A set of MariaDB's GTIDs: ranges of sequence numbers for each domain and server.
///
///     let set = try MariaDBGTIDSet(parsing: "0-1-42,1-2-10:20")
///     set.contains(try MariaDBGTID(parsing: "1-2-15"))  // true
///
/// A set is not a position: `0-1-42` contains this group, but not the groups before it. For positions, see ``MariaDBGTIDPosition``.
public struct MariaDBGTIDSet: Hashable, Sendable {
    private struct Origin: Hashable, Comparable {
        var domain: UInt32
        var server: UInt32

        init(_ gtid: MariaDBGTID) { (domain, server) = (gtid.domain, gtid.server) }

        static func < (left: Origin, right: Origin) -> Bool { (left.domain, left.server) < (right.domain, right.server) }
    }

    private var ranges: [Origin: GTIDRanges] = [:]

    public init() {}

    public var isEmpty: Bool { ranges.isEmpty }

    /// Reads GTIDs, and ranges as `domain-server-first:last`, with commas between them; the empty text is the empty set.
    ///
    /// - Throws: `CodecError` with the offset of the invalid part; `invalid` for a range that ends before it begins.
    public init(parsing text: some StringProtocol) throws(CodecError) {
        let bytes = Array(text.utf8)
        var reader = GTIDTextReader(bytes.span.bytes)
        reader.skipWhitespace()
        if reader.isAtEnd { return }
        // The ranges are merged at the end: if they came in descending order, inserting them one by one would take quadratic time.
        var found: [Origin: [ClosedRange<UInt64>]] = [:]
        while true {
            let first = try MariaDBGTID(from: &reader)
            let last = reader.consume(":") ? try reader.number(in: GTID.validNumbers) : first.sequence
            guard GTID.validNumbers.contains(first.sequence), first.sequence <= last else {
                throw reader.invalid("invalid sequence number range \(first.sequence) to \(last)")
            }
            found[Origin(first), default: []].append(first.sequence...last)
            reader.skipWhitespace()
            if reader.isAtEnd { break }
            guard reader.consume(",") else { throw reader.invalid("expected ',' or end of input") }
            reader.skipWhitespace()
        }
        ranges = found.mapValues { GTIDRanges(merging: $0) }
    }

    public func contains(_ gtid: MariaDBGTID) -> Bool { ranges[Origin(gtid)]?.contains(gtid.sequence) ?? false }

    /// Adds a GTID. Returns whether it was not in the set. The set does not store sequence numbers outside ``GTID/validNumbers``, which no
    /// server assigns.
    @discardableResult
    public mutating func insert(_ gtid: MariaDBGTID) -> Bool {
        guard GTID.validNumbers.contains(gtid.sequence) else { return true }
        return ranges[Origin(gtid), default: GTIDRanges()].insert(gtid.sequence...gtid.sequence)
    }

    /// The GTIDs that are not in the other set.
    package func subtracting(_ other: MariaDBGTIDSet) -> MariaDBGTIDSet { reduced(by: other) { $0.subtracting($1) } }

    /// The ranges that have no GTID of the other set.
    package func ranges(disjointFrom other: MariaDBGTIDSet) -> MariaDBGTIDSet { reduced(by: other) { $0.ranges(disjointFrom: $1) } }

    private func reduced(by other: MariaDBGTIDSet, _ reduce: (GTIDRanges, GTIDRanges) -> GTIDRanges) -> MariaDBGTIDSet {
        var result = MariaDBGTIDSet()
        for (origin, own) in ranges {
            let rest = reduce(own, other.ranges[origin] ?? GTIDRanges())
            if !rest.isEmpty { result.ranges[origin] = rest }
        }
        return result
    }
}

extension MariaDBGTIDSet: CustomStringConvertible {
    /// The text that ``init(parsing:)`` reads, ordered by domain and server.
    public var description: String {
        ranges.sorted { $0.key < $1.key }.flatMap { origin, ranges in
            ranges.map { range in
                let name = "\(origin.domain)-\(origin.server)-\(range.lowerBound)"
                return range.count == 1 ? name : "\(name):\(range.upperBound)"
            }
        }.joined(separator: ",")
    }
}
