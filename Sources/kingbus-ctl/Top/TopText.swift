import ClusterAPI

/// The view of `top` as lines for people.
struct TopText {
    let view: TopView
    let palette: Palette

    /// The lines that fit into a window.
    ///
    /// - Parameter note: text for the end of the first line.
    func lines(columns: Int = .max, rows: Int = .max, note: String = "") -> [String] {
        var summary = self.summary
        if !note.isEmpty { summary[0] += "   " + note }
        // The rest of the last answer is out of date.
        guard view.silentSeconds == nil else { return Self.fitted([summary, members], rows: rows) }
        return Self.fitted([summary, members, alerts(columns: columns), servers(columns: columns), consumers, replicas], rows: rows)
    }

    // MARK: - Parts

    private var summary: [String] {
        let status = view.status
        if let seconds = view.silentSeconds {
            return ["cluster \(status.clusterID ?? Wording.absent): \(palette.bad("no node has answered for \(Int(seconds)) s"))"]
        }
        var table = Table(["leader", "\(status.leader ?? "none"), term \(status.term)"])
        table.add(["log", "committed to \(status.commitIndex), \(Wording.rate(view.transactionsPerSecond))"])
        for (name, value) in StatusText.upstreamRows(status) { table.add([name, value]) }
        let state = view.outcome == .success ? palette.good("healthy") : palette.bad("degraded")
        return ["cluster \(status.clusterID ?? Wording.absent): \(state)"] + table.lines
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
                member.present?.diskFreeBytes.map(Wording.bytes) ?? Wording.absent, member.shownVersion,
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

    /// Each alert, and below it what to do.
    private func alerts(columns: Int) -> [String] {
        view.status.alerts.flatMap { alert in
            let message = Wording.wrapped(alert.headline, columns: columns).map(palette.bad)
            return message + (alert.hint.isEmpty ? [] : Wording.wrapped(Wording.brief(alert.hint), columns: columns, first: "  "))
        }
    }

    /// The MySQL servers, and below them what is wrong there.
    private func servers(columns: Int) -> [String] {
        let table = ServerTable(servers: view.servers, alerts: view.status.alerts)
        return table.lines + table.problems.flatMap { Wording.wrapped($0, columns: columns) }
    }

    private var consumers: [String] {
        guard !view.consumers.isEmpty else { return [] }
        var table = Table(["CONSUMER", "STATE", "CONNECTED", "UNSENT", "KEPT FOR IT", "RATE"])
        for consumer in view.consumers {
            table.add([
                consumer.name, "\(consumer.state)", consumer.connected ? "yes" : "no", Wording.transactions(consumer.lagTransactions),
                Wording.bytes(consumer.behindBytes),
                Wording.rate(view.rate(of: consumer)),
            ])
        }
        return table.lines
    }

    private var replicas: [String] {
        guard !view.status.replicas.isEmpty else { return ["no replica is connected"] }
        var table = Table(["REPLICA", "NODE", "USER", "ADDRESS", "STATE", "UNSENT", "RATE"])
        for replica in view.status.replicas {
            table.add([
                "\(replica.id)", replica.node, replica.user, replica.address, "\(replica.state)", ReplicaTable.lag(of: replica),
                Wording.rate(view.replicaRates[TopView.key(replica)]),
            ])
        }
        return table.lines
    }

    // MARK: - The window

    /// The sections with an empty line between them. If there are too many lines, the last section is shortened first.
    static func fitted(_ sections: [[String]], rows: Int) -> [String] {
        var sections = sections.filter { !$0.isEmpty }
        var excess = sections.reduce(sections.count - 1) { $0 + $1.count } - rows
        for position in sections.indices.reversed() where excess > 0 {
            // The heading and the first row stay, and a line says how many are missing.
            let surplus = min(excess + 1, sections[position].count - 2)
            guard surplus > 1 else { continue }
            sections[position].removeLast(surplus)
            sections[position].append("… \(surplus) more lines")
            excess -= surplus - 1
        }
        return Array(sections.joined(separator: [""]).prefix(max(rows, 0)))
    }
}

extension TopView {
    /// Degraded if something needs attention, as for `status`.
    var outcome: CtlOutcome { status.complaints.isEmpty && silentSeconds == nil ? .success : .degraded }
}
