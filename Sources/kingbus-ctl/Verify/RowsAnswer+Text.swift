import ClusterAPI
import Common
import Job

/// The output of `verify --rows`.
extension RowsAnswer {
    var outcome: CtlOutcome { result == .equal ? .success : result == .differs ? .different : .degraded }

    /// A paragraph for each server, and the verdict.
    var text: String {
        let lines = servers.flatMap(\.lines) + (servers.isEmpty ? [] : [""]) + [activity, verdict].compactMap(\.self)
        // Names and keys come from the servers' tables, and must not control the terminal.
        return lines.map { $0.onOneLine + "\n" }.joined()
    }

    /// What the comparison is doing; nil if it has nothing to do.
    var activity: String? {
        guard let pass else {
            return paused.map { "nothing is compared now: \($0)" } ?? (requested ? "a pass is requested, and has not begun yet" : nil)
        }
        if let paused { return "the pass is paused at \(pass.percent)%: \(paused)" }
        let details: [String?] = [pass.rows.map { Wording.count($0, "row", "rows") }, pass.table.map { "now in \($0)" }]
        return (["a pass is running: \(pass.percent)%"] + details.compactMap(\.self)).joined(separator: ", ")
    }

    private var verdict: String {
        let differing = servers.filter { $0.rows.state == .differs }.map(\.name)
        return switch result {
        case .equal: "all replicas have the primary's rows"
        case .differs: "rows differ on \(Wording.list(differing)); kingbus-ctl status shows what to do"
        default: "the rows are not proved equal"
        }
    }
}

extension RowFindings {
    fileprivate var lines: [String] {
        func listed(_ items: [String], of count: UInt64, as label: String) -> [String] {
            items.map { "\(label): \($0)" } + (count > items.count ? ["\(label): \(count - UInt64(items.count)) more"] : [])
        }
        var details: [String] = differences.flatMap { difference -> [String] in
            let rest = difference.keys.isEmpty || difference.rows <= difference.keys.count ? [] : ["…"]
            return ["\(difference.table): \(difference.summary)"] + (difference.keys + rest).map { "  \($0)" }
        }
        if rows.differingTables > differences.count {
            details.append("and \(Wording.count(rows.differingTables - UInt64(differences.count), "other table", "other tables"))")
        }
        if rows.hadFilter { details.append("it has or had a replication filter, so it may be missing rows") }
        details += accepted.map { "accepted: \($0)" }
        details += listed(unproven, of: rows.unprovenTables, as: "unproven")
        details += listed(missingObjects.map { "\($0) is missing" }, of: missingObjectCount, as: "note")
        if let reason = rows.reason { details.append("not compared now: \(reason)") }
        return ["\(name): \(heading)"] + details.map { "  \($0)" }
    }

    private var heading: String {
        switch rows.state {
        case .reference: rows.comparedAt == nil ? "the primary, not compared yet" : "the primary"
        case .comparing: "its first pass is running"
        case .equal, .notCompared: rows.text
        default: rows.text + (rows.age.map { ", last pass \($0)" } ?? "")
        }
    }
}
