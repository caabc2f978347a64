import Common

/// Writes the history. Most events are derived from the difference between two versions of the settings, so that no change can forget its event.
extension ClusterSettings {
    /// Adds an event that the settings do not show by themselves. ``recordChanges(since:at:by:)`` gives it its time and author.
    package mutating func addEvent(_ event: HistoryEvent) { history.append(event) }

    /// Adds the events of a change, before it is proposed.
    ///
    /// - Parameters:
    ///   - time: milliseconds since 1970.
    ///   - author: the person or address that asked for the change; empty if the cluster acts by itself.
    package mutating func recordChanges(since old: ClusterSettings, at time: UInt64, by author: String) {
        let noted = history.removeEvents(after: old.history.lastNumber)
        for event in events(since: old) + noted { record(event, at: time, by: author) }
    }

    /// Adds an event for each member that has changed since the last call.
    package mutating func recordMembers(_ membership: Membership, at time: UInt64, by author: String) {
        let new = membership.leavingJoint()
        for event in history.members.map(new.events) ?? [] { record(event, at: time, by: author) }
        history.members = new
    }

    private mutating func record(_ event: HistoryEvent, at time: UInt64, by author: String) {
        var event = event
        (event.time, event.author, event.epoch) = (time, author, failover.epoch)
        if let last = stepBefore(event) {
            // The clocks of two leaders may differ.
            event.duration = (last.duration ?? 0) &+ (time > last.time ? time - last.time : 0)
            if author.isEmpty { event.author = last.author }
        }
        history.append(event)
    }

    /// The last step of the same change of the primary; nil if the event is its first step, or is not a step.
    private func stepBefore(_ event: HistoryEvent) -> HistoryEvent? {
        guard event.cause != nil, let last = history.events.last(where: { $0.cause != nil }) else { return nil }
        switch event.kind {
        case .closed: return last.kind == .leaving && last.epoch &+ 1 == event.epoch ? last : nil
        case .failed: return last.kind == .leaving && last.epoch == event.epoch ? last : nil
        case .chosen, .promoted: return [.closed, .chosen].contains(last.kind) && last.epoch == event.epoch ? last : nil
        default: return nil
        }
    }

    /// The events that lead from `old` to these settings, without number, time, epoch and author.
    package func events(since old: ClusterSettings) -> [HistoryEvent] {
        failover.serverEvents(since: old.failover) + failover.primaryEvents(since: old.failover)
            + failover.controlEvents(since: old.failover)
            + upstream.events(since: old.upstream, isPrimary: failover.primary != nil) + otherEvents(since: old)
    }

    private func otherEvents(since old: ClusterSettings) -> [HistoryEvent] {
        var messages: [String] = []
        if name != old.name { messages.append("the cluster name was set to \(name)") }
        if encryption != old.encryption {
            messages.append("the nodes \(encryption.isOn ? "encrypt" : "do not encrypt") the cluster log (encryption: \(encryption.mode))")
        }
        if case let policy = failover.rows.policy, policy != old.failover.rows.policy {
            let skipped = policy.skip.isEmpty ? "" : ", without \(policy.skip.joined(separator: ", "))"
            messages.append("compare-rows was set to " + (policy.isOn ? "\(policy.percent)%\(skipped)" : "off"))
        }
        if case let regions = failover.regions, regions.names != old.failover.regions.names {
            messages.append(regions.isEmpty ? "the regions were removed" : "the regions were set to \(regions.summary)")
        }
        if let move = failover.regions.move, move.server != old.failover.regions.move?.server {
            messages.append("a switchover to \(move.server) was requested, and begins when its region has the votes")
        }
        if archive?.url != old.archive?.url {
            messages.append(archive.map { "the archive was set to \($0.url)" } ?? "the archive was disabled")
        }
        return messages.map { HistoryEvent(.settings, $0) }
    }
}

extension FailoverSettings {
    /// The event ``HistoryEvent/Kind/chosen`` is not among them: only the leader knows why it has chosen a server.
    fileprivate func primaryEvents(since old: FailoverSettings) -> [HistoryEvent] {
        guard let last = old.primary, let step = primary else { return [] }
        // A claim skips steps, and adds its own events.
        guard !old.awaitsClaim else { return [] }
        let name = step.server
        switch (last.step, step.step) {
        case (.open, .leaving):
            // A manual failover begins with the same step.
            let message = "switchover or manual failover started from \(name)" + (step.target.isEmpty ? "" : " to \(step.target)")
            return [HistoryEvent(.leaving, message, subject: name, from: name, to: step.target, cause: .request)]
        case (.leaving, .open):
            let message = "the switchover was aborted; \(name) remains the primary"
            return [HistoryEvent(.failed, message, subject: name, from: name, to: last.target, cause: .request)]
        case (.open, .closed), (.leaving, .closed):
            // Its clients have waited that much longer than the change takes.
            let silence = step.cause == .silence ? " for at least \(policy.detectSeconds) s" : ""
            let symptom: String? =
                switch step.symptom {
                case .crash: policy.crashMilliseconds.map { ", and its host refused connections for at least \($0) ms" }
                case .silentHost: ", and its host was silent for at least \(FailoverPolicy.usualSilentHostMilliseconds) ms"
                case nil: nil
                }
            let message = "Kingbus no longer acknowledges commits from \(name): \(step.cause.text)\(symptom ?? silence)"
            return [HistoryEvent(.closed, message, subject: name, from: name, to: step.target, cause: step.cause)]
        case (.chosen, .open):
            let message = name == step.former ? "\(name) is the primary again" : "\(name) was promoted to replace \(step.former)"
            let findings = self[name].map { rows[$0.serverUUID].findings } ?? []
            let caveat = findings.isEmpty ? "" : ", although its rows differ: \(findings.joined(separator: "; "))"
            return [HistoryEvent(.promoted, message + caveat, subject: name, from: step.former, to: name, cause: step.cause)]
        default: return []
        }
    }

    fileprivate func serverEvents(since old: FailoverSettings) -> [HistoryEvent] {
        var events = old.servers.filter { self[$0.name] == nil }.map { HistoryEvent(.server, "\($0.name) was removed", subject: $0.name) }
        for server in servers {
            func add(_ kind: HistoryEvent.Kind, _ text: String) {
                events.append(HistoryEvent(kind, "\(server.name) \(text)", subject: server.name))
            }
            if old[server.name] == nil { add(.server, "was registered: \(server.summary)") }
            let (result, lastResult) = (rows[server.serverUUID], old[server.name].map { old.rows[$0.serverUUID] } ?? RowRecord.Result())
            if result.hadFilter != lastResult.hadFilter {
                add(.server, result.hadFilter ? "is marked: \(RowRecord.filterClause)" : "is no longer marked for its replication filter")
            }
            if result.differs != lastResult.differs {
                add(.server, result.differs ? "has rows that differ: \(result.findings[0])" : "is no longer marked for rows that differ")
            }
            guard let last = old[server.name] else { continue }
            if last.summary != server.summary { add(.server, "was updated: \(server.summary)") }
            if last.serverUUID != server.serverUUID { add(.server, "now has server_uuid \(server.serverUUID)") }
            if last.isLeaving != server.isLeaving {
                add(.server, server.isLeaving ? "is being detached from Kingbus" : "is no longer being detached")
            }
            if last.durability != .suspect, server.durability == .suspect { add(.held, "is suspect: \(Durability.suspicion)") }
            if last.durability == .suspect, server.durability != .suspect { add(.server, "is no longer suspect") }
            guard last.standing != server.standing, !old.awaitsClaim else { continue }
            switch server.standing {
            case .held: add(.held, "is held until an operator acts: \(server.reason)")
            case .undone: add(.undone, "had its errant transactions rolled back: \(server.surplus)")
            case .member where openPrimary?.name != server.name: add(.rejoined, "is replicating again")
            case .fenced where last.standing == .held: add(.server, "is no longer held and may rejoin")
            default: break
            }
        }
        return events
    }

    fileprivate func controlEvents(since old: FailoverSettings) -> [HistoryEvent] {
        // Removing the last server resets everything.
        guard primary != nil else { return [] }
        var events: [HistoryEvent] = []
        if isAutomatic != old.isAutomatic {
            events.append(HistoryEvent(.settings, "automatic failover was \(isAutomatic ? "enabled" : "disabled")"))
        }
        // The first server brings the defaults.
        if old.primary != nil, policy != old.policy {
            events.append(HistoryEvent(.settings, "the failover settings were changed: \(policy.summary)"))
        }
        for ended in old.maintenance where !maintenance.contains(where: { $0.server == ended.server }) {
            events.append(HistoryEvent(.maintenance, "maintenance of \(ended.subject) ended", subject: ended.server))
        }
        for new in maintenance {
            let last = old.maintenance.first { $0.server == new.server }
            guard last?.until != new.until || last?.reason != new.reason else { continue }
            let time = QuantityText.text(seconds: new.until > new.since ? new.until - new.since : 0)
            events.append(HistoryEvent(.maintenance, "\(new.subject) is in maintenance for \(time): \(new.reason)", subject: new.server))
        }
        return events
    }
}

extension UpstreamSettings {
    /// - Parameter isPrimary: whether it is the primary among registered servers. Its changes have events of their own then.
    fileprivate func events(since old: UpstreamSettings, isPrimary: Bool) -> [HistoryEvent] {
        var messages = blocks.filter { block in !old.blocks.contains { $0.serverUUID == block.serverUUID } }
            .map { "an upstream server is barred (not used until an operator allows it): \($0.message)" }
        if case let lost = acceptedLoss.subtracting(old.acceptedLoss), !lost.isEmpty {
            messages.append("the cluster now accepts an upstream that is missing these transactions: \(lost)")
        }
        if (acknowledging == .off) != (old.acknowledging == .off) {
            messages.append(acknowledging == .off ? "the cluster no longer acknowledges commits" : "the cluster now acknowledges commits")
        }
        if !isPrimary {
            if urls != old.urls {
                messages.append(urls.isEmpty ? "the upstream was removed" : "the upstream was set to \(urls.joined(separator: " "))")
            }
            if isStarted != old.isStarted { messages.append("replication from the upstream was \(isStarted ? "started" : "stopped")") }
            if let last = old.facts["server_uuid"], let uuid = facts["server_uuid"], uuid != last {
                messages.append("the upstream's server_uuid changed from \(last) to \(uuid)")
            }
        }
        return messages.map { HistoryEvent(.upstream, $0) }
    }
}

extension Membership {
    fileprivate func events(since old: Membership) -> [HistoryEvent] {
        let removed = old.members.filter { last in !members.contains { $0.isSame(as: last) } }.map { ($0.name, "was removed") }
        let changed = members.compactMap { member -> (String, String)? in
            let role = member.role == .voter ? "a voter" : "a learner"
            guard let last = old.members.first(where: { $0.isSame(as: member) }) else {
                return (member.name, "was added as \(role) at \(member.peerAddress)")
            }
            if last.role != member.role { return (member.name, "is now \(role)") }
            return last.peerAddress == member.peerAddress ? nil : (member.name, "moved to \(member.peerAddress)")
        }
        return (removed + changed).map { HistoryEvent(.member, "member \($0) \($1)", subject: $0) }
    }
}

extension PrimaryStep.Cause {
    /// Completes "Kingbus no longer acknowledges commits from the primary: …".
    package var text: String {
        switch self {
        case .first, .request: "a primary change was requested"
        case .silence: "it was unresponsive"
        case .loss: "it has lost transactions"
        case .stuck: "it cannot commit"
        case .adoption: "another server was promoted manually"
        }
    }
}

extension RegisteredServer {
    /// What a person has set, without the password.
    package var summary: String { "\(url) priority \(priority)" + (zone.isEmpty ? "" : " zone \(zone)") }
}

extension Maintenance {
    /// "db1" or "the cluster".
    package var subject: String { server.isEmpty ? "the cluster" : server }
}
