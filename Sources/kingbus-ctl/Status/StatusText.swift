import ClusterAPI
import Common
import Job

/// A status as text for people.
struct StatusText {
    let status: StatusAnswer
    let palette: Palette
    var servers: [ServerStatus] = []
    /// The value of `-c`.
    var cluster: String?
    /// See ``ServersAnswer/lagRows(hasLeader:)``.
    var lagRows: [(String, String)] = []

    /// Problems of servers are broken into lines of this length.
    private static let columns = 80
    /// The most replicas, proxies and refused readers that are shown.
    static let (maxReplicas, maxProxies, maxRefused) = (20, 20, 5)

    /// The most selections of drills that are shown. The worst come first.
    private static let maxBackups = 5

    var text: String {
        var parts = [summary, MemberTable.text(status.members)]
        let table = ServerTable(servers: servers, alerts: status.alerts)
        // A replaced node would show the real primary as a replica.
        if !servers.isEmpty, !status.isReplaced {
            let problems = table.problems.flatMap { Wording.wrapped($0.naming(cluster: cluster), columns: Self.columns) }
            parts.append((table.lines + problems).map { $0 + "\n" }.joined())
        }
        if !status.replicas.isEmpty { parts.append(replicas) }
        if let proxies = status.proxies { parts.append(Self.text(proxies)) }
        if !status.refused.isEmpty { parts.append(Self.text(status.refused)) }
        if !status.maintenance.isEmpty { parts.append(status.maintenance.map { $0.line + "\n" }.joined()) }
        if let warnings = status.warnings { parts.append(warnings.map { "warning: \($0)".onOneLine + "\n" }.joined()) }
        parts.append(health)
        return parts.joined(separator: "\n")
    }

    private var summary: String {
        var table = Table(["cluster", status.clusterName.map { "\($0) (\(status.clusterID ?? ""))" } ?? status.clusterID ?? Wording.absent])
        if let generation = status.generation { table.add(["generation", generation]) }
        table.add(["answered by", "\(status.node) (version \(status.version))"])
        table.add(["version", Releases.text(status.members, featureLevel: status.featureLevel)])
        table.add(["leader", "\(status.leader ?? "none"), term \(status.term)"])
        table.add(["log", "committed to \(status.commitIndex), applied to \(status.appliedIndex)"])
        table.add(["executed", Wording.briefSet(status.executedGTIDSet)])
        table.add(["purged", Wording.briefSet(status.purgedGTIDSet)])
        for (name, value) in Self.upstreamRows(status) + lagRows { table.add([name, value]) }
        if let regions = status.regions { table.add(["regions", Self.text(regions)]) }
        if let encryption = status.encryption { table.add(["encryption", Self.text(encryption)]) }
        if let archive = status.archive { table.add(["archive", archive.line]) }
        if let drill = status.drill {
            let lines = drill.selections?.map(\.summary) ?? [drill.summary]
            for (index, line) in lines.prefix(Self.maxBackups).enumerated() {
                table.add([index == 0 ? "backup" : "", Wording.brief(line)])
            }
            if lines.count > Self.maxBackups { table.add(["", "… and \(lines.count - Self.maxBackups) more; --output json lists all"]) }
        }
        return table.text
    }

    private static func text(_ regions: RegionsAnswer) -> String {
        guard let voting = regions.voting, let standby = regions.standby else { return "nodes of both regions vote" }
        let loss = regions.lossSeconds.map {
            "; a loss of \(voting) would cost " + ($0 == 0 ? "no commit" : "\(Wording.seconds($0)) of commits")
        }
        return "\(voting) votes, \(standby) is the standby" + (loss ?? "")
    }

    private static func text(_ encryption: EncryptionAnswer) -> String {
        let state = (encryption.active ? "on" : "off") + (encryption.mode == "auto" ? " (auto)" : "")
        guard let bytes = encryption.remainingBytes else { return "\(state), not confirmed by all nodes" }
        return bytes == 0 ? state : "\(state), \(ByteAmount.text(bytes)) remain to be rewritten"
    }

    /// The upstream and its lag, with a name for each row.
    static func upstreamRows(_ status: StatusAnswer) -> [(String, String)] {
        let upstream = status.upstream
        guard let host = upstream.host, !host.isEmpty else {
            if let reason = upstream.reason { return [("upstream", "\(upstream.state): \(reason)")] }
            return [("upstream", "none; run kingbus-ctl apply FILE, or kingbus-ctl upstream set URL")]
        }
        var words = ["\(upstream.state), \(upstream.port.map { "\(HostPort(host: host, port: $0))" } ?? "\(host):\(Wording.absent)")"]
        // Without a connection, the node does not know whether commits wait for it.
        if upstream.state == .running {
            words.append(upstream.listens == true ? "listen-only" : upstream.semiSync ? "semi-sync" : "no semi-sync")
        }
        if let bytes = upstream.lagBytes { words.append("behind by \(ByteAmount.text(bytes))") }
        if let seconds = upstream.lagSeconds { words.append(Wording.seconds(seconds)) }
        var rows = [("upstream", words.joined(separator: ", "))]
        if let reason = upstream.reason, !status.hasUpstreamFailure { rows.append(("", Wording.brief(reason))) }
        if !upstream.missingGTIDSet.isEmpty { rows.append(("purged upstream", Wording.briefSet(upstream.missingGTIDSet))) }
        if !upstream.errantGTIDSet.isEmpty { rows.append(("missing upstream", Wording.briefSet(upstream.errantGTIDSet))) }
        return rows
    }

    /// All replicas, or those with the most lag if there are many.
    private var replicas: String {
        let all = status.replicas
        guard all.count > Self.maxReplicas else { return ReplicaTable.text(all) }
        let slowest = all.sorted { $0.lagTransactions ?? .max > $1.lagTransactions ?? .max }.prefix(Self.maxReplicas)
        return ReplicaTable.text(Array(slowest))
            + "… and \(all.count - slowest.count) more, none with a larger backlog; kingbus-ctl replicas lists all\n"
    }

    /// All proxies, or the silent ones and those with the lowest epochs if there are many.
    private static func text(_ proxies: [ProxyStatus]) -> String {
        var table = Table(["PROXY", "EPOCH", "STATE"])
        func rank(_ proxy: ProxyStatus) -> (Int, UInt64, String) { (proxy.following ? 1 : 0, proxy.epoch, proxy.name) }
        let ordered = proxies.sorted { rank($0) < rank($1) }
        for proxy in ordered.prefix(maxProxies) {
            table.add([proxy.name, "\(proxy.epoch)", proxy.following ? "following" : "no contact for \(Wording.age(proxy.silentSeconds))"])
        }
        let rest = proxies.count - maxProxies
        return table.text + (rest > 0 ? "… and \(rest) more; --output json lists all\n" : "")
    }

    /// - Parameter refused: the newest first.
    private static func text(_ refused: [RefusedReader]) -> String {
        let rest = refused.count - maxRefused
        return refused.prefix(maxRefused).map { text($0) }.joined() + (rest > 0 ? "… and \(rest) more; --output json lists all\n" : "")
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
        return "\(refusal)\n  error \(reader.code): \(Wording.brief(reader.reason))\n"
    }

    /// The most urgent cause comes last, because the end stays on the screen.
    private var health: String {
        let triage = Triage(status, servers: servers)
        var causes = TriageText(triage, cluster: cluster).causes.map { cause in
            cause.headlines.map { palette.bad("degraded") + ": \($0)" } + cause.notes.map { "  \($0)" }
        }
        guard !causes.isEmpty else { return palette.good("healthy") + "\n" }
        let urgent = causes.removeFirst()
        let commits = [triage.commitLine, triage.symptom?.headline].compactMap(\.self).joined(separator: ": ")
        let last = [triage.consequenceLine ?? "", commits].filter { !$0.isEmpty } + urgent
        return (causes.joined() + (causes.isEmpty ? [] : [""]) + last).map { $0 + "\n" }.joined()
    }
}

extension ServersAnswer {
    /// The state of failover if the cluster has no leader, whatever the settings are.
    static let withoutLeader: String = "not possible without a leader"

    /// The expected time of a failover and the state of flow control, with a name for each row.
    func lagRows(hasLeader: Bool) -> [(String, String)] {
        guard primary.server != nil else { return [] }
        guard hasLeader else { return [("failover", Self.withoutLeader)] }
        var rows: [(String, String)] = []
        if let next {
            let time = failoverSeconds.map { "would take about \(Wording.seconds($0)) after a crash" } ?? "would wait for its apply backlog"
            rows.append(("failover", "to \(next), \(time)" + (automatic && paused == nil ? "" : "; manual only")))
        }
        if let target = settings.targetLag {
            let delay = commitDelaySeconds
            let effect = delay > 0 ? "delays commits by \(Int(min(delay, 1) * 1000 + 0.5)) ms" : "is not delaying commits"
            rows.append(("target lag", "\(Wording.age(target)); flow control \(effect)"))
        }
        return rows
    }
}
