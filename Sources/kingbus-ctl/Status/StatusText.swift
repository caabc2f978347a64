import ClusterAPI
import Common

/// A status as text for people.
struct StatusText {
    let status: StatusAnswer
    let palette: Palette
    var servers: [ServerStatus] = []

    /// Problems of servers are broken into lines of this length.
    private static let columns = 80

    var text: String {
        var parts = [summary, MemberTable.text(status.members)]
        let table = ServerTable(servers: servers, alerts: status.alerts)
        if !servers.isEmpty {
            let problems = table.problems.flatMap { Wording.wrapped($0, columns: Self.columns) }
            parts.append((table.lines + problems).map { $0 + "\n" }.joined())
        }
        if !status.replicas.isEmpty { parts.append(ReplicaTable.text(status.replicas)) }
        if let refused = status.refused, !refused.isEmpty { parts.append(refused.map(Self.text).joined()) }
        parts.append(health)
        return parts.joined(separator: "\n")
    }

    private var summary: String {
        var table = Table(["cluster", status.clusterID ?? Wording.absent])
        table.add(["answered by", "\(status.node) (version \(status.version))"])
        if let level = status.featureLevel { table.add(["version", Releases.text(status.members, featureLevel: level)]) }
        table.add(["leader", "\(status.leader ?? "none"), term \(status.term)"])
        table.add(["log", "committed to \(status.commitIndex), applied to \(status.appliedIndex)"])
        table.add(["executed", Wording.set(status.executedGTIDSet)])
        table.add(["purged", Wording.set(status.purgedGTIDSet)])
        for (name, value) in Self.rows(status.upstream) { table.add([name, value]) }
        return table.text
    }

    /// The upstream and its lag, with a name for each row.
    static func rows(_ upstream: UpstreamStatusAnswer) -> [(String, String)] {
        guard let host = upstream.host, !host.isEmpty else {
            if let reason = upstream.reason { return [("upstream", "\(upstream.state): \(reason)")] }
            return [("upstream", "none; set one with: kingbus-ctl upstream set mysql://user@host:3306")]
        }
        var words = ["\(upstream.state), \(upstream.port.map { "\(HostPort(host: host, port: $0))" } ?? "\(host):\(Wording.absent)")"]
        words.append(upstream.semiSync ? "semi-sync" : "no semi-sync")
        if let bytes = upstream.lagBytes { words.append("behind by \(Wording.bytes(bytes))") }
        if let seconds = upstream.lagSeconds { words.append(Wording.seconds(seconds)) }
        var rows = [("upstream", words.joined(separator: ", "))]
        if let reason = upstream.reason { rows.append(("", reason)) }
        if !upstream.missingGTIDSet.isEmpty { rows.append(("missing there", upstream.missingGTIDSet)) }
        if !upstream.errantGTIDSet.isEmpty { rows.append(("only here", upstream.errantGTIDSet)) }
        return rows
    }

    /// Which reader was refused and when, and the reason in a line of its own.
    private static func text(_ reader: RefusedReader) -> String {
        var words = [reader.user.isEmpty ? reader.address : "\(reader.user)@\(reader.address)"]
        if let host = reader.host { words[0] += " (\(host))" }
        if let id = reader.serverID { words.append("server_id \(id)") }
        if let uuid = reader.serverUUID { words.append("server_uuid \(uuid)") }
        let times = reader.count == 1 ? "at \(reader.last)" : "\(reader.count) times from \(reader.first) to \(reader.last)"
        // Anyone can try to log in, under any name. So the text must not be able to control the terminal.
        let refusal = "refused by \(reader.node): \(words.joined(separator: ", ")), \(times)".onOneLine
        return "\(refusal)\n  error \(reader.code): \(reader.reason.onOneLine)\n"
    }

    private var health: String {
        let complaints = status.complaints
        if complaints.isEmpty { return palette.good("healthy") + "\n" }
        return complaints.map { palette.bad("degraded") + ": \($0)\n" }.joined()
    }
}
