import ClusterAPI
import Common
import Job
import LogFormat

/// The part of the plan for the key `compare-rows`.
extension ApplyPlan {
    mutating func planRowComparison(_ present: ServersAnswer) {
        guard let wanted = file.rowPolicy, case let old = present.rowPolicy else { return }
        let (added, removed) = (Set(wanted.skip).subtracting(old.skip), Set(old.skip).subtracting(wanted.skip))
        let changes: [String] = [
            wanted.percent == old.percent ? nil : "\(wanted.shareText) instead of \(old.shareText)",
            added.isEmpty ? nil : "skip \(Wording.list(added)); known differences in these tables are forgotten",
            removed.isEmpty ? nil : "no longer skip \(Wording.list(removed))",
        ].compactMap(\.self)
        let marked = present.servers.filter { $0.rows?.state == .differs || $0.rows?.hadFilter == true }.map(\.name)
        if old.isOn, !wanted.isOn, !marked.isEmpty {
            warnings.append(
                "with compare-rows off, Kingbus still remembers that rows may be missing on \(Wording.list(marked)), and notices no repair; "
                    + "re-clone such a server, or accept it with kingbus-ctl servers rejoin")
        }
        add(changes.map { "compare-rows: \($0.onOneLine)" }) { [client] () throws(ToolError) in
            try await client.request(API.setRowSettings, RowSettings(wanted))
        }
    }
}
