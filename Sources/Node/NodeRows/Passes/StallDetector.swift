import Common
import LogFormat

/// Finds the replicas whose pass does not end although nothing pauses it. It has no IO and no clock. Servers are named by their `server_uuid`.
///
/// A pass may take days, so its age shows nothing. Instead, the detector looks for a pass that stays at one row, and for a replica that
/// leaves one pass after another.
struct StallDetector {
    private struct Failures {
        /// The server's ``RowRecord/Result/comparedAt`` at that time. It changes when a pass with the server ends.
        let comparedAt: UInt64?
        let firstAt: MonotonicTime
        var lastAt: MonotonicTime
        var count = 0
    }

    /// Longer than all waits for a lagging replica, after which a table is unproven and the pass goes on.
    private static let maxHours = 6
    /// A restart of a replica can end one or two passes.
    private static let maxFailures = 3

    private var place: (passNumber: UInt64, cursor: ComparisonPass.Cursor)?
    /// For how long the pass has run at that place, without its pauses.
    private var stalledSeconds = 0.0
    /// When the pass was last seen to run; nil during a pause.
    private var ranAt: MonotonicTime?
    private var failures: [String: Failures] = [:]

    /// Records that a pass runs, and where it would continue after an interruption.
    mutating func recordWork(inPass number: UInt64, at cursor: ComparisonPass.Cursor, now: MonotonicTime) {
        if let place, place.passNumber == number, place.cursor.hasPlace(of: cursor) {
            stalledSeconds += now.seconds(since: ranAt ?? now)
        } else {
            (place, stalledSeconds) = ((number, cursor), 0)
        }
        ranAt = now
    }

    /// Records that no pass runs, or that it waits for a reason that `verify --rows` shows.
    mutating func recordPause() { ranAt = nil }

    /// Records that a replica has left the pass because its reads failed.
    mutating func recordFailure(of server: String, in record: RowRecord, now: MonotonicTime) {
        let comparedAt = record[server].comparedAt
        failures = failures.filter { $0.value.comparedAt == record[$0.key].comparedAt }
        var series = failures[server] ?? Failures(comparedAt: comparedAt, firstAt: now, lastAt: now)
        (series.lastAt, series.count) = (now, series.count + 1)
        failures[server] = series
    }

    /// Why the comparison of a server does not end, as a clause, for each such server. The primary of a stalled pass is among them.
    func stalls(in record: RowRecord) -> [String: String] {
        let maxSeconds = Double(Self.maxHours * 3600)
        var stalls: [String: String] = [:]
        for (server, series) in failures where series.comparedAt == record[server].comparedAt && series.count >= Self.maxFailures {
            guard series.lastAt.seconds(since: series.firstAt) >= maxSeconds else { continue }
            stalls[server] = "its reads have failed in the last \(series.count) passes"
        }
        guard let pass = record.pass, let place, place.passNumber == pass.number, stalledSeconds >= maxSeconds else { return stalls }
        let table = place.cursor.table.isEmpty ? "" : " in \(TableName(database: place.cursor.database, table: place.cursor.table).plain)"
        for server in pass.servers.keys { stalls[server] = "the pass has made no progress\(table) for over \(Self.maxHours) hours" }
        return stalls
    }
}
