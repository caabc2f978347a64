import BinlogInput
import Common
import MySQLWire

/// Knows the days on which a server's ``WriterZone`` changes its offset. Rows of other days need no setting of their own, which saves a
/// statement for each of them.
final class ClockChanges {
    private static let daySeconds: UInt64 = 86400
    private static let daysInPeriod: UInt64 = 256

    private let target: Target
    /// For each period since 1970 that was asked for: the offsets at midnight, from the day before it to the second day after it.
    private var offsets: [UInt64: [[UInt8]?]] = [:]

    init(_ target: Target) { self.target = target }

    /// Whether the zone may change its offset within a day of an instant.
    ///
    /// - Parameter instant: Seconds since 1970.
    func isNear(_ instant: UInt64, in zone: WriterZone) -> Bool {
        let (period, day) = (instant / Self.daySeconds).quotientAndRemainder(dividingBy: Self.daysInPeriod)
        let known = offsets[period] ?? ask(period, zone)
        offsets[period] = known
        let around = known.dropFirst(Int(day)).prefix(4)
        return around.isEmpty || around.contains { $0 == nil || $0 != around.first }
    }

    private func ask(_ period: UInt64, _ zone: WriterZone) -> [[UInt8]?] {
        var query = ByteSink(capacity: 1 << 16)
        for day in 0..<Self.daysInPeriod + 3 {
            query.append(day == 0 ? "SELECT " : ",")
            zone.appendOffset(at: max(1, (max(1, period * Self.daysInPeriod + day) - 1) * Self.daySeconds), to: &query)
        }
        // Without an answer each row gets its setting. A lost connection is reported by the next statement.
        return (try? target.query(query.string))?.rows.first ?? []
    }
}
