import ClusterAPI
import Job
import LogFormat

/// The view of `top` as lines for people.
struct TopText {
    let view: TopView
    let palette: Palette
    /// The value of `-c`.
    var cluster: String?

    /// The lines that fit into a window.
    ///
    /// - Parameter note: text for the end of the first line.
    func lines(columns: Int = .max, rows: Int = .max, note: String = "") -> [String] {
        let triage = Triage(view.status, servers: view.servers)
        var summary = summary(triage)
        if !note.isEmpty { summary[0] += "   " + note }
        // The rest of the last answer is out of date.
        guard view.silentSeconds == nil else { return Self.fitted([summary, members], rows: rows) }
        let main = [summary, members, alerts(triage, columns: columns), servers(columns: columns)]
        return Self.fitted(main, optional: [consumers, replicas, history], rows: rows)
    }

    // MARK: - Parts

    private func summary(_ triage: Triage) -> [String] {
        let status = view.status
        if let seconds = view.silentSeconds {
            return [
                "cluster \(status.clusterName ?? status.clusterID ?? Wording.absent): "
                    + palette.bad("no node has responded for \(Int(seconds)) s")
            ]
        }
        var table = Table(["leader", "\(status.leader ?? "none"), term \(status.term)"])
        table.add(["log", "committed to \(status.commitIndex), \(Wording.rate(view.transactionsPerSecond))"])
        for (name, value) in StatusText.upstreamRows(status) { table.add([name, value]) }
        if let archive = status.archive { table.add(["archive", archive.line]) }
        if let drill = status.drill, drill.state != .untried { table.add(["backup", Wording.brief(drill.summary)]) }
        if let failover = view.failover { table.add(["failover", status.hasLeader ? Self.text(failover) : ServersAnswer.withoutLeader]) }
        if let change = view.history.last(where: { $0.kind.rawValue == HistoryEvent.Kind.promoted.rawValue }) {
            table.add(["changed", "\(change.time): \(change.message)" + (change.cause.map { " (\($0))" } ?? "")])
        }
        let state =
            view.outcome == .success ? palette.good("healthy") : palette.bad("degraded") + (triage.commitLine.map { "; \($0)" } ?? "")
        return ["cluster \(status.clusterName ?? status.clusterID ?? Wording.absent): \(state)"] + table.lines
    }

    /// `db2 is next; automatic after 3 s`. The reason for a pause comes last, because a narrow window cuts it.
    private static func text(_ failover: TopView.Failover) -> String {
        let next = failover.next.map { "\($0) is next; " } ?? "no candidate; "
        guard failover.automatic else { return next + "not automatic" }
        if let reason = failover.paused { return next + "paused: \(reason)" }
        let soonest: String = failover.settings.silentHostAfter.map { "\($0) to " } ?? ""
        return next + "automatic after \(soonest)\(failover.settings.detectAfter) s"
    }

    private var members: [String] {
        let status = view.status
        var table = Table(["MEMBER", "ROLE", "STATE", "APPLIED", "BEHIND", "FREE", "VERSION"])
        let states = status.members.map(Self.state)
        for (member, state) in zip(status.members, states) {
            let applied = member.present?.appliedIndex
            let behind = applied.map { Wording.count(status.commitIndex - min($0, status.commitIndex), "entry", "entries") }
            table.add([
                member.name, member.shownRole, state.text, applied.map { "\($0)" } ?? Wording.absent, behind ?? Wording.absent,
                member.present?.diskFreeBytes.map(ByteAmount.text) ?? Wording.absent, member.shownVersion,
            ])
        }
        return zip(table.lines, [true] + states.map(\.isGood)).map { $1 ? $0 : palette.bad($0) }
    }

    /// The state of a member, and whether it works normally. The limits are those of the live page, and lower than those of the alerts.
    private static func state(of member: MemberStatus) -> (text: String, isGood: Bool) {
        if !member.reachable { return ("unreachable", false) }
        if let seconds = member.silentSeconds, seconds >= ClusterPoll.silence {
            return ("no report for \(Int(seconds.rounded())) s", false)
        }
        if let seconds = member.diskStalledSeconds, seconds >= 0.5 { return ("disk stalled for \(Int(seconds.rounded(.up))) s", false) }
        return ("reachable", true)
    }

    /// Each cause, and below it what to do. The most urgent one comes first, because a small window cuts the end.
    private func alerts(_ triage: Triage, columns: Int) -> [String] {
        let causes = TriageText(triage, cluster: cluster).causes.map { cause in
            cause.headlines.flatMap { Wording.wrapped($0, columns: columns) }.map(palette.bad)
                + cause.notes.flatMap { Wording.wrapped($0, columns: columns, first: "  ") }
        }
        let effects = [triage.symptom?.headline, triage.consequenceLine].compactMap(\.self)
        return (causes.first ?? []) + effects.flatMap { Wording.wrapped($0, columns: columns) } + causes.dropFirst().joined()
    }

    /// The MySQL servers, and below them what is in maintenance, and what is wrong.
    private func servers(columns: Int) -> [String] {
        guard !view.servers.isEmpty else { return [] }
        let heading = ["SERVER", "ROLE", "LAG", "MISSING", "VERSION", "PRIORITY", "ZONE", "ADDRESS"]
        let rows = view.servers.map { server in
            [
                server.name, ServerTable.role(of: server), ServerTable.lag(of: server), ServerTable.missing(at: server),
                server.version ?? Wording.absent, "\(server.priority)", server.zone ?? Wording.absent, server.address,
            ]
        }
        var table = Table(heading)
        // A narrow window loses the less important columns, and not the address.
        for omitted in [[], [6], [6, 4], [6, 4, 5]] {
            func kept(_ row: [String]) -> [String] { row.indices.filter { !omitted.contains($0) }.map { row[$0] } }
            table = Table(kept(heading))
            for row in rows { table.add(kept(row)) }
            if table.lines.allSatisfy({ $0.count <= columns }) { break }
        }
        let maintenance = view.status.maintenance.map(\.line)
        let problems = ServerTable(servers: view.servers, alerts: view.status.alerts).problems
        return table.lines + (maintenance + problems).flatMap { Wording.wrapped($0.naming(cluster: cluster), columns: columns) }
    }

    private static let maxEvents = 10

    /// The latest event comes first.
    private var history: [String] {
        guard !view.history.isEmpty else { return [] }
        var table = Table(["TIME", "EVENT"])
        for event in view.history.suffix(Self.maxEvents).reversed() {
            table.add([event.time, Wording.brief(event.message) + (event.by.map { " (by \($0))" } ?? "")])
        }
        return table.lines
    }

    private var consumers: [String] {
        guard !view.consumers.isEmpty else { return [] }
        var table = Table(["CONSUMER", "STATE", "CONNECTED", "UNSENT", "RETAINED", "RATE"])
        for consumer in view.consumers {
            table.add([
                consumer.name, "\(consumer.state)", consumer.connected ? "yes" : "no", Wording.transactions(consumer.lagTransactions),
                ByteAmount.text(consumer.behindBytes),
                Wording.rate(view.rate(of: consumer)),
            ])
        }
        return table.lines
    }

    /// A replica chooses its own name. A long one must not push the other columns out of the window.
    private static let maxNameLength = 28

    /// Those that are behind or gone come first, because the end of the list may not fit.
    private var replicas: [String] {
        let (connected, gone) = (view.status.replicas, view.status.goneReplicas)
        guard !connected.isEmpty || !gone.isEmpty else { return ["no replica is connected"] }
        var table = Table(["REPLICA", "NODE", "STATE", "UNSENT", "RATE"])
        func add(_ name: String, _ rest: [String]) {
            table.add([name.count > Self.maxNameLength ? "\(name.prefix(Self.maxNameLength - 1))…" : name] + rest)
        }
        func add(_ replica: ReplicaStatus) {
            let rate = Wording.rate(view.replicaRates[TopView.key(replica)])
            add(replica.shownName, [replica.node, "\(replica.state)", ReplicaTable.lag(of: replica), rate])
        }
        // Events only tell the second in which they were written, so a lag of one second means nothing.
        for replica in connected where replica.lagSeconds ?? 0 > 1 { add(replica) }
        for replica in gone { add(replica.name, [replica.node, "gone", "since \(replica.lastSeen)"]) }
        for replica in connected where replica.lagSeconds ?? 0 <= 1 { add(replica) }
        return table.lines
    }

    // MARK: - The window

    /// The sections with an empty line between them. If there are too many lines, the last section is shortened first.
    ///
    /// - Parameter optional: sections that follow. They are left out, from the last one on, before one of the others is shortened.
    static func fitted(_ main: [[String]], optional: [[String]] = [], rows: Int) -> [String] {
        var sections = main.filter { !$0.isEmpty }
        var needed = sections.reduce(sections.count - 1) { $0 + $1.count }
        for section in optional where !section.isEmpty {
            needed += 1 + min(section.count, 3)
            if needed <= rows { sections.append(section) }
        }
        var excess = sections.reduce(sections.count - 1) { $0 + $1.count } - rows
        for position in sections.indices.reversed() where excess > 0 {
            // The heading and the first row stay, and a line says how many are missing.
            let hiddenCount = min(excess + 1, sections[position].count - 2)
            guard hiddenCount > 1 else { continue }
            sections[position].removeLast(hiddenCount)
            sections[position].append("… \(hiddenCount) more lines")
            excess -= hiddenCount - 1
        }
        return Array(sections.joined(separator: [""]).prefix(max(rows, 0)))
    }
}

extension TopView {
    /// Degraded if something needs attention, as for `status`.
    var outcome: CtlOutcome { status.complaints.isEmpty && silentSeconds == nil ? .success : .degraded }
}
