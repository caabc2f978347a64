import Common
import LogFormat

/// The names of the transactions that have rows in a plan, from the last to the first. A walk meets a GTID only after the rows.
final class TransactionNames {
    private struct Name {
        /// An index of ``prefixes``.
        var prefix: Int
        var number: UInt64
        /// The place of its first row event in the log.
        var order: UInt64
    }

    private var names: [Name] = []
    private var prefixes: [String] = []
    private var places: [String: Int] = [:]

    var count: Int { names.count }

    /// The GTID; without one, the server, the time and the position.
    ///
    /// - Parameter number: From 1 to ``count``.
    subscript(number: UInt64) -> String {
        let name = names[Int(number) - 1]
        return prefixes[name.prefix] + String(name.number)
    }

    /// A digest of a name.
    static func digest(_ name: String) -> UInt64 { Chain(digesting: Array(name.utf8).span.bytes).low }

    /// Finds the transaction of an event by its place in the log.
    struct Places {
        private let sorted: [(order: UInt64, number: UInt64, names: TransactionNames)]

        init(_ lists: [TransactionNames]) {
            sorted = lists.flatMap { list in list.names.enumerated().map { ($1.order, UInt64($0 + 1), list) } }.sorted { $0.0 < $1.0 }
        }

        func name(at order: UInt64) -> String? {
            var (low, high) = (0, sorted.count)
            while low < high {
                let middle = (low + high) / 2
                if sorted[middle].order <= order { low = middle + 1 } else { high = middle }
            }
            return low == 0 ? nil : sorted[low - 1].names[sorted[low - 1].number]
        }
    }

    fileprivate func append() { names.append(Name(prefix: 0, number: 0, order: 0)) }

    fileprivate func setLast(order: UInt64) { names[names.count - 1].order = order }

    fileprivate func setLast(prefix: String, number: UInt64) {
        let place = places[prefix] ?? prefixes.count
        if place == prefixes.count {
            places[prefix] = place
            prefixes.append(prefix)
        }
        (names[names.count - 1].prefix, names[names.count - 1].number) = (place, number)
    }
}

/// Collects ``TransactionNames``. It counts transactions as ``PlanSummaryOutput`` does.
struct NameOutput: ReversedOutput, ~Copyable {
    private let names: TransactionNames
    private var isInTransaction = false
    private var isUnnamed = false
    private var order: UInt64 = 0

    init(_ names: TransactionNames) { self.names = names }

    static var takesTables: Bool { false }
    static var takesMigratedRows: Bool { false }
    func enter(_ format: FileFormat) {}
    func beginStatement() {}
    func addTable(_ event: RawSpan, id: UInt64, checksum: ChecksumAlgorithm) {}
    func makeRoom() {}
    func endStatement() {}
    func finish() {}
    mutating func move(to place: EventPlace) { order = place.order }
    mutating func endTransaction() { isInTransaction = false }

    mutating func undo(_ event: RawSpan, _ header: EventHeader, _ plan: (event: RowsEvent, plan: RowPlan)) {
        if !isInTransaction {
            names.append()
            setPlace(of: header)
        }
        (isInTransaction, isUnnamed) = (true, true)
        names.setLast(order: order)
    }

    mutating func name(_ event: RawSpan, _ header: EventHeader, checksum: ChecksumAlgorithm) throws(CodecError) {
        guard isUnnamed else { return }
        isUnnamed = false
        let text =
            header.type == .mariaDBGTID
            ? try MariaDBGTIDEvent(decoding: event, checksum: checksum).gtid.description
            : try GTIDEvent(decoding: event, checksum: checksum).gtid?.description
        guard let text, let last = text.lastIndex(where: { $0 == ":" || $0 == "-" }), let number = UInt64(text[last...].dropFirst()) else {
            return setPlace(of: header)
        }
        names.setLast(prefix: String(text[...last]), number: number)
    }

    private func setPlace(of header: EventHeader) {
        names.setLast(prefix: "anonymous:\(header.serverID):", number: UInt64(header.timestamp) << 32 | UInt64(header.endPosition))
    }
}
