import Common

/// The output of `--check`.
enum VerdictText {
    /// `db1-bin.000012 at byte 4711, GTID …: reason`.
    private static func line(_ blocker: Verdict.Blocker) -> String {
        let gtid = blocker.gtid.map { ", \($0)" } ?? ""
        return "\(blocker.file) at byte \(blocker.position)\(gtid): \(blocker.reason)"
    }

    /// A line for each blocker.
    ///
    /// - Parameter maxRepeats: The most lines with the same reason. Further ones are only counted.
    static func lines(_ verdict: Verdict, maxRepeats: Int = .max) -> [String] {
        var counts: [String: Int] = [:]
        let shown = verdict.blockers.filter { blocker in
            counts[blocker.reason, default: 0] += 1
            return counts[blocker.reason, default: 0] <= maxRepeats
        }
        let omitted = verdict.blockerCount - UInt64(shown.count)
        return shown.map(line) + (omitted > 0 ? ["and \(omitted) more that cannot be undone"] : [])
    }

    /// The last line of a refusal, which names the ways on; nil if all can be undone.
    ///
    /// - Parameter isOfErrant: whether `--not-in` has selected the transactions. The cluster's log does not have them, so a restore
    ///   cannot stop before them.
    static func advice(_ verdict: Verdict, isOfErrant: Bool) -> String? {
        if let ambiguity = verdict.threadAmbiguity { return "nothing was undone: \(ambiguity)" }
        let restore =
            "restore the table from a backup to its state before the incident, with kingbus-ctl restore --before GTID (see recovery.md)"
        let lastResort = isOfErrant ? "re-clone the server or correct its rows manually (--not-in cannot exclude tables)" : restore
        return switch verdict.outcome {
        case .reversible: nil
        case .undecidable:
            "nothing was undone: follow any advice in the messages above, for example to add --schema or --old-schema; otherwise "
                + lastResort
        case .irreversible where verdict.blockers.allSatisfy(\.obstacle.isOfCascade):
            "nothing was undone: add --ignore-cascades to continue, but cascaded changes are then not undone, and unselected rows may "
                + "change; or \(lastResort)"
        case .irreversible where verdict.blockers.allSatisfy(\.obstacle.isOfLaterChange):
            "nothing was undone: use --repair, which keeps the later changes, or select them, too"
        case .irreversible where verdict.blockers.allSatisfy(\.obstacle.isOfUnknownChange):
            "nothing was undone: use SQL output or --repair, which compare the rows; or add --trust-values if you know that these rows "
                + "and their tables have not changed since"
        case .irreversible where isOfErrant:
            "nothing was undone: follow any advice in the messages above, for example to add a binlog file; otherwise \(lastResort)"
        case .irreversible:
            "nothing was undone: to undo the rest, exclude these changes with --exclude-gtid or --exclude-table; to recover their rows, "
                + restore
        }
    }

    static func text(_ verdict: Verdict) -> String {
        var lines = ["\(verdict.outcome.rawValue): \(verdict.transactionCount) transactions, \(verdict.rowEventCount) row events"]
        lines += verdict.warnings.map { "warning: \($0)" }
        lines += Self.lines(verdict)
        return lines.joined(separator: "\n")
    }

    static func json(_ verdict: Verdict) -> String {
        var sink = ByteSink(capacity: 1 << 12)
        sink.append("{\"verdict\":")
        sink.append(jsonString: "\(verdict.outcome)")
        sink.append(",\"transactions\":")
        sink.append(decimal: verdict.transactionCount)
        sink.append(",\"row_events\":")
        sink.append(decimal: verdict.rowEventCount)
        sink.append(",\"blocker_count\":")
        sink.append(decimal: verdict.blockerCount)
        sink.append(",\"blockers\":[")
        for (index, blocker) in verdict.blockers.enumerated() {
            sink.append(index == 0 ? "{\"gtid\":" : ",{\"gtid\":")
            if let gtid = blocker.gtid { sink.append(jsonString: gtid) } else { sink.append("null") }
            sink.append(",\"file\":")
            sink.append(jsonString: blocker.file)
            sink.append(",\"position\":")
            sink.append(decimal: blocker.position)
            sink.append(",\"reason\":")
            sink.append(jsonString: blocker.reason)
            sink.append(",\"needs_schema\":")
            sink.append(blocker.needsSchema ? "true}" : "false}")
        }
        sink.append("],\"warnings\":[")
        for (index, warning) in verdict.warnings.enumerated() {
            if index > 0 { sink.append(",") }
            sink.append(jsonString: warning)
        }
        sink.append("]}")
        return sink.string
    }
}
