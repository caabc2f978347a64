import Common
import LogFormat
import MySQLClient

/// Decides whether load balancers should send writes or reads to a registered server. Each function returns the reason against that, as a
/// clause, or nil if the server can be used.
///
/// A node uses its own copy of the log and its own polls, so the checks also work without a leader. If the node is partitioned, its log may
/// be old, and may not show a later failover. The node then has to see in its polls that no other server has become the primary.
package struct HealthCheck: Sendable {
    /// If the log is this old, the responses from before a partition have expired. A slow poll then takes no primary out.
    private static let expirySeconds: Double = 4

    var settings: FailoverSettings
    /// Every transaction that is committed in the cluster log.
    var log: GTIDSet
    /// The server's last response; nil if it does not respond to this node.
    var response: ServerMonitor.Response?
    /// Seconds since 1970.
    var now: UInt64 = 0
    /// The time since this node's log last had everything that a quorum had, in seconds.
    var logAgeSeconds = 0.0
    /// The last responses of all servers that respond to this node.
    var allFacts: [String: ObservedServer] = [:]
    /// See ``ServerMonitor/late``.
    var late: Set<String> = []
    /// See ``AccountAccess/accounts``.
    var accounts: [String: ServerAccounts] = [:]

    /// `isWritableForOthers`: another node has just seen the primary accept writes, so perhaps only this node's network is broken.
    package func reasonNotToWrite(to name: String, isWritableForOthers: @autoclosure () -> Bool = false) -> String? {
        guard let server = settings[name] else { return "it is not registered" }
        guard settings.openPrimary?.name == name else { return "it is not the primary" }
        guard logAgeSeconds < Double(settings.policy.detectSeconds) || isPrimaryUnrivalled, !isCutOffWithPrimary else {
            return "this node is cut off from the cluster, and another server may be the primary by now"
        }
        guard let latest = response else { return isWritableForOthers() ? nil : "it does not respond" }
        return server.reasonNotToWrite(latest)
    }

    /// `maxLag` is in seconds; nil allows any lag.
    package func reasonNotToRead(from name: String, maxLag: UInt64?) -> String? {
        guard let server = settings[name] else { return "it is not registered" }
        guard settings.openPrimary?.name != name else { return "it is the primary" }
        guard settings.maintenance(of: name, at: now) == nil else { return "it is in maintenance" }
        if let reason = server.reasonToSuspect(response?.facts) ?? settings.reasonToCompare(server) { return reason }
        if let reason = settings.reasonInFilter(of: server, response?.facts) { return reason }
        // A former primary or a held server may have rows that no other server has.
        guard server.standing == .member else {
            return server.standing == .held
                ? "it is held until an operator acts" : "it is a former primary and has not rejoined as a replica yet"
        }
        guard let latest = response else { return "it does not respond" }
        return server.reasonToLeaveAlone(latest.facts) ?? server.reasonToCheck(latest.facts) ?? reasonInReplication(latest)
            ?? AccountAccess(settings: settings, accounts: accounts).reasonToAvoid(name)
            ?? maxLag.flatMap { reasonInLag(latest, maxLag: $0) }
    }

    /// Why the readers of a region must not use a server of the other one. Nil stands for the primary's region.
    package func reason(for name: String, outside region: String?) -> String? {
        guard let own = settings.regions.region(of: name), let wanted = region ?? settings.primaryRegion, own != wanted else { return nil }
        return "it is in region \(own), not in \(wanted)"
    }

    private func reasonInReplication(_ response: ServerMonitor.Response) -> String? {
        let facts = response.facts
        guard !facts.isOffline else { return "it has offline_mode=ON" }
        guard facts.isReadOnly else { return "it is writable" }
        guard facts.executed.committed(at: facts.serverUUID).isSubset(of: log) else { return "it has errant transactions" }
        guard log.committed(at: facts.serverUUID).subtracting(settings.undone).isSubset(of: facts.executed) else {
            return "it has lost transactions that it committed itself"
        }
        guard facts.channel?.isApplying == true else { return "its replication SQL thread is not running" }
        return response.progress.gap.isEmpty ? nil : "it has skipped transactions"
    }

    private func reasonInLag(_ response: ServerMonitor.Response, maxLag: UInt64) -> String? {
        guard !settings.mayClientsBeAhead(of: log, allFacts) else {
            return "its lag is unknown because the primary commits without the cluster"
        }
        guard let lag = response.progress.lagSeconds(of: response.facts, behind: log) else { return "its lag is unknown" }
        guard lag <= maxLag else { return "it lags by \(lag) s" }
        // Lag is measured against this node's log. If that log is old, the result counts only if the primary has committed nothing since.
        guard logAgeSeconds >= max(LogMoment.currentSeconds, Double(maxLag)) else { return nil }
        let isLogComplete = isPrimaryUnrivalled && settings.openPrimary.flatMap { allFacts[$0.name] }?.executed.isSubset(of: log) == true
        return isLogComplete ? nil : "its lag is unknown because this node is cut off from the cluster"
    }

    /// Whether each server that could have replaced the primary is seen to be read-only, and to have committed nothing that the log lacks.
    private var isPrimaryUnrivalled: Bool {
        guard let primary = settings.openPrimary else { return false }
        return settings.servers.allSatisfy { server in
            guard server.name != primary.name, server.priority > 0 else { return true }
            guard let facts = allFacts[server.name], facts.serverUUID == server.serverUUID, facts.isReadOnly else { return false }
            return facts.executed.committed(at: server.serverUUID).isSubset(of: log)
        }
    }

    /// Whether the other nodes may already have replaced the primary, because its host is silent to them: the primary still responds to
    /// this node, but the nodes and a candidate have just stopped. A late report alone must not take the primary out, even if a candidate
    /// is down, because a load balancer then ends all of its sessions.
    private var isCutOffWithPrimary: Bool {
        guard let milliseconds = settings.policy.silentHostMilliseconds, let primary = settings.openPrimary?.name, !late.contains(primary),
            logAgeSeconds >= Double(milliseconds) / 1000, logAgeSeconds < Self.expirySeconds
        else { return false }
        return settings.servers.contains { server in
            guard server.name != primary, server.priority > 0, let facts = allFacts[server.name] else { return false }
            return late.contains(server.name) || !facts.isReadOnly
        }
    }
}

extension FailoverSettings {
    /// Whether clients may have seen commits that the log lacks, as in a bypass. Lag is measured against the log, so it is not known then.
    package func mayClientsBeAhead(of log: GTIDSet, _ allFacts: [String: ObservedServer]) -> Bool {
        let ended = Set(bypasses.filter { $0.step == .ended }.map(\.id))
        // The nodes may have been down when a bypass began, so only its marker at a server may show it.
        let isMarked = allFacts.values.contains { $0.bypass.map { !ended.contains($0.record.id) } == true }
        let isBypassed = isMarked || bypasses.contains { $0.step != .ended }
        guard let primary = openPrimary.flatMap({ allFacts[$0.name] }), !primary.isReadOnly else { return isBypassed }
        return (isBypassed || !primary.waitsWithoutLimit) && !primary.isStored(in: log)
    }
}

extension RegisteredServer {
    /// Why clients cannot commit there, if it is the primary; nil if they can.
    func reasonNotToWrite(_ response: ServerMonitor.Response) -> String? {
        guard response.facts.serverUUID == serverUUID else { return reasonToLeaveAlone(response.facts) }
        if response.facts.isReadOnly { return "it is read-only" }
        if isWritableWhileSuspect(response.facts) { return reasonToSuspect(response.facts) }
        return response.facts.isOffline ? "it has offline_mode=ON" : response.progress.reasonForWaiting
    }
}
