import BinlogInput
import Common

/// Selects the rows of an event that match `--where`.
struct RowSelection: ~Copyable {
    private var matcher = RowMatcher()
    /// The last event of which some rows were selected.
    private var sink = ByteSink(capacity: 1 << 10)
    /// Memory that is kept for the next event.
    private static let keptBytes = 1 << 20

    enum Answer {
        case none
        case some
        case all
    }

    /// Passes on the event with only the selected rows, without a checksum.
    func withEvent<Result>(_ body: (RawSpan) throws(ToolError) -> Result) throws(ToolError) -> Result { try body(sink.bytes) }

    /// Selects the rows of an event. If these are not all of them, ``withEvent(_:)`` has the event with these rows.
    mutating func take(
        from event: RawSpan, _ plan: (event: RowsEvent, plan: RowPlan), _ condition: TableCondition
    ) throws(CodecError) -> Answer {
        sink.removeAll(keeping: Self.keptBytes)
        var rows = try RowReader(event, event: plan.event, plan: plan.plan)
        var end = plan.event.rows.lowerBound
        while try rows.next() {
            let row = end..<max(rows.beforeRange.upperBound, rows.afterRange.upperBound)
            end = row.upperBound
            let isWanted = matcher.matches(rows, condition)
            // If all rows match, nothing is copied.
            if sink.count == 0, !isWanted { sink.append(event.extracting(0..<row.lowerBound)) }
            if sink.count > 0, isWanted { sink.append(event.extracting(row)) }
        }
        if sink.count == 0 { return .all }
        return sink.count > plan.event.rows.lowerBound ? .some : .none
    }
}
