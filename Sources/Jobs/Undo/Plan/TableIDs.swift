/// The ids of the tables of a statement, in the order in which they were added. Most statements have one table, which needs no
/// array.
struct TableIDs {
    private var first: UInt64?
    private var others: [UInt64] = []

    var all: [UInt64] { first.map { [$0] + others } ?? [] }
    var count: Int { first == nil ? 0 : 1 + others.count }

    func contains(_ id: UInt64) -> Bool { first == id || others.contains(id) }

    mutating func append(_ id: UInt64) { if first == nil { first = id } else { others.append(id) } }

    /// Appends an id that is not there yet, and returns whether it did.
    @discardableResult
    mutating func insert(_ id: UInt64) -> Bool {
        guard !contains(id) else { return false }
        append(id)
        return true
    }

    mutating func removeAll() {
        first = nil
        if !others.isEmpty { others.removeAll(keepingCapacity: true) }
    }
}
