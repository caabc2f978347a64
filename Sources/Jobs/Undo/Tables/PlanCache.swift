import Common

/// A value for the plan of each table that is in use. Applications change several tables by turns, so the last one is not enough.
///
/// It has the limits of a ``RowDecoder``, so it holds the tables that a decoder holds.
struct PlanCache<Value> {
    private var known = TableCache<(plan: RowPlan, value: Value)>(maxCount: RowDecoder.maxTables, maxWeight: RowDecoder.maxColumns)

    /// A table has two plans by turns: see ``TwinDecoder``. An id has 48 bits.
    @inline(__always)
    private static func key(_ plan: RowPlan) -> UInt64 { plan.table.tableID << 16 | UInt64(plan.table.flags) }

    /// Frees the values. Another file has other plans.
    mutating func removeAll() { known.removeAll() }

    @inline(__always)
    mutating func find(_ plan: RowPlan) -> Value? {
        guard let found = known.find(Self.key(plan)), found.plan === plan else { return nil }
        return found.value
    }

    /// Adds the value of a plan, in the place of that of an earlier plan of its table.
    mutating func insert(_ value: Value, for plan: RowPlan) {
        known.insert((plan, value), for: Self.key(plan), weight: plan.table.columns.count)
    }

    /// Finds the value of a plan, or makes and adds it.
    @inline(__always)
    mutating func value(for plan: RowPlan, make: () -> Value) -> Value {
        if let found = find(plan) { return found }
        let value = make()
        insert(value, for: plan)
        return value
    }
}
