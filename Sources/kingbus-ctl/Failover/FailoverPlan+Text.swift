import ClusterAPI
import Job

extension FailoverPlan {
    var text: String {
        var parts = [
            (next.map { "\($0) would become the primary" } ?? "the primary would not change: \(Wording.brief(refusal ?? ""))") + "\n"
        ]
        if !servers.isEmpty {
            var table = Table(["SERVER", "NEXT", "REASON"])
            for server in servers { table.add([server.name, server.name == next ? "yes" : "no", Wording.brief(server.reason)]) }
            parts.append(table.text)
        }
        if !writes.isEmpty {
            var table = Table(["SESSION", "USER", "TIME", "ROWS", "STATEMENT"])
            for write in writes {
                table.add(["\(write.id)", write.user, "\(write.seconds) s", "\(write.rows)", write.statement ?? Wording.absent])
            }
            parts.append("these writes on the primary would delay the switchover, or fail during it:\n" + table.text)
        }
        if let warning { parts.append(Wording.brief(warning) + "\n") }
        return parts.joined(separator: "\n")
    }
}
