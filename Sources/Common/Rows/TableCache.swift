/// Values for tables, by table id. If there are too many tables, some that have not been used recently are removed.
///
/// A table of the current statement must stay. So the cache counts periods, each of which ends when the tables that were used in it would
/// fill half of the cache's first size. Only tables that were used neither in this period nor in the one before are removed. They are chosen
/// at random: removing the oldest would remove each table just before its next use, if the traffic goes round more tables than fit.
///
/// A cache for more than 4,096 tables begins with a quarter of its size, and grows only if removed tables return. A server gives a table a
/// new id each time that it opens the table, so many ids are never used again.
public struct TableCache<Value> {
    @usableFromInline typealias Size = (count: Int, weight: Int)

    @usableFromInline let maxSize: Size
    @usableFromInline let periodSize: Size
    /// The size up to which no table is removed.
    @usableFromInline var room: Size
    @usableFromInline var entries: [(id: UInt64, value: Value, weight: Int, period: Int)] = []
    /// The index of each id in ``entries``.
    @usableFromInline var places: [UInt64: Int] = [:]
    /// By the lowest bits of an id, the index in ``entries`` where such an id was last found. It can be outdated. Servers count ids upwards,
    /// so few ids collide, and most searches need no hash.
    @usableFromInline var hints: [UInt32] = [0]
    /// The table that was used last. The events of a statement follow each other, so the next event is often about the same table.
    @usableFromInline var last: (id: UInt64, value: Value)?
    /// The weight of all tables.
    @usableFromInline var weight = 0
    @usableFromInline var period = 0
    /// The tables that were used in this period.
    @usableFromInline var used: Size = (0, 0)
    /// The number of tables that were last used in the period before.
    @usableFromInline var earlierCount = 0
    /// From the lowest to the highest id that was removed. New ids are higher, or lower if the log is read backwards.
    @usableFromInline var removedIDs: ClosedRange<UInt64>?
    /// The state of a linear congruential generator. Its seed is fixed, so that the same input always takes the same work.
    @usableFromInline var random: UInt64 = 0

    /// - Parameters:
    ///   - maxCount: Tables that are kept at most.
    ///   - maxWeight: The highest weight of all tables together. A single table that weighs more than half of it is kept, too.
    @inlinable
    public init(maxCount: Int, maxWeight: Int) {
        let growth = maxCount > 4096 ? 4 : 1
        maxSize = (maxCount, maxWeight)
        room = (maxCount / growth, maxWeight / growth)
        periodSize = (room.count / 2, room.weight / 2)
    }

    public var count: Int { @inlinable get { entries.count } }

    @inlinable
    public mutating func find(_ id: UInt64) -> Value? {
        if let last, last.id == id { return last.value }
        guard let place = place(of: id) else { return nil }
        if entries[place].period != period {
            if entries[place].period == period - 1 { earlierCount -= 1 }
            recordUse(weight: entries[place].weight)
            entries[place].period = period
        }
        let value = entries[place].value
        last = (id, value)
        return value
    }

    /// Adds a value, or replaces the one with the same id.
    @inlinable
    public mutating func insert(_ value: Value, for id: UInt64, weight: Int) {
        if let place = places[id] {
            remove(at: place)
        } else if removedIDs?.contains(id) == true {
            room = (min(maxSize.count, room.count + 1), min(maxSize.weight, room.weight + weight))
        }
        recordUse(weight: weight)
        places[id] = entries.count
        if hints.count <= 2 * count { hints = Array(repeating: 0, count: 8 * hints.count) }
        entries.append((id, value, weight, period))
        last = (id, value)
        self.weight += weight
        while count > room.count || self.weight > room.weight, count > used.count + earlierCount {
            random = random &* 6_364_136_223_846_793_005 &+ 1
            let place = Int(random.multipliedFullWidth(by: UInt64(count)).high)
            guard entries[place].period < period - 1 else { continue }
            let removed = entries[place].id
            removedIDs = min(removedIDs?.lowerBound ?? removed, removed)...max(removedIDs?.upperBound ?? removed, removed)
            remove(at: place)
        }
    }

    @inlinable
    public mutating func removeAll() { self = TableCache(maxCount: maxSize.count, maxWeight: maxSize.weight) }

    /// The index of an id in ``entries``.
    @inlinable
    mutating func place(of id: UInt64) -> Int? {
        let slot = Int(truncatingIfNeeded: id) & (hints.count - 1)
        let hint = Int(hints[slot])
        if hint < count, entries[hint].id == id { return hint }
        guard let place = places[id] else { return nil }
        hints[slot] = UInt32(truncatingIfNeeded: place)
        return place
    }

    /// Counts a table in this period, or in a new one if this period is full.
    @inlinable
    mutating func recordUse(weight: Int) {
        if used.count >= periodSize.count || used.weight + weight > periodSize.weight {
            period += 1
            earlierCount = used.count
            used = (0, 0)
        }
        used = (used.count + 1, used.weight + weight)
    }

    @inlinable
    mutating func remove(at place: Int) {
        entries.swapAt(place, count - 1)
        places[entries[place].id] = place
        let entry = entries.removeLast()
        places[entry.id] = nil
        weight -= entry.weight
        if entry.period == period { used = (used.count - 1, used.weight - entry.weight) }
        if entry.period == period - 1 { earlierCount -= 1 }
    }
}
