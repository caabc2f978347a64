import Common
import LogFormat
import MySQLClient

/// Detects and repairs the damage of a power failure. With non-durable settings, such as `sync_binlog = 0`, a server can lose rows but keep
/// their GTIDs. So the log records each run of a server with such settings. If that run ends in a crash, the server is *suspect*, and is
/// not promoted. A power failure can also corrupt a replica's relay log, whatever the settings are.
extension FailoverDecision {
    /// The next step that keeps ``RegisteredServer/durability`` up to date; nil if there is none. It changes nothing at a server.
    var trackDurability: Action? {
        for server in view.settings.servers where !server.isLeaving {
            guard let facts = observed(server.name), let run = facts.run, let present = facts.durability else { continue }
            func change(to new: Durability) -> Action { .change(.durability(of: server.name, from: server.durability, to: new)) }
            switch server.durability {
            case .suspect: break
            case .synced: if present != .synced { return change(to: present) }
            case .unsynced(let last) where last.startedAt == run.startedAt:
                // The settings are durable again, but earlier commits may still be only in the page cache.
                if present == .synced, view[server.name].progress.syncs.areEarlierCommitsOnDisk { return change(to: .synced) }
            case .unsynced(let last):
                // The server has restarted since its non-durable run. Its binlog shows whether that run ended with a clean shutdown.
                let check = ServerTask.findCrash(after: last, before: run.startedAt)
                let found = view[server.name].crashCheck
                if let found, found.task == check { return change(to: found.hasCrashed ? .suspect : present) }
                if view[server.name].isReady { return .perform(check, on: server.name) }
            }
        }
        return nil
    }

    /// Whether a replica cannot read its relay log, and the cluster can serve all that was in it. Otherwise it may be the last copy.
    package func canRefetchRelayLog(_ facts: ObservedServer) -> Bool {
        guard let channel = facts.channel, channel.hasTornRelayLog, channel.usesGTIDs, let retrieved = channel.retrieved else {
            return false
        }
        return view.required.union(retrieved).subtracting(facts.executed).isSubset(of: view.log.subtracting(view.purged))
    }

    /// The task that deletes a corrupt relay log. It runs only once per start of the server: if the error returns, it has another cause.
    func refetchRelayLog(at name: String, _ facts: ObservedServer) -> Action? {
        let run = facts.startedAt ?? 0
        guard canRefetchRelayLog(facts), facts.isReadOnly, !view[name].justRanOptionalTask else { return nil }
        return view[name].evidence.refetchedRun == run ? nil : .perform(.refetchRelayLog(inRun: run), on: name)
    }
}

extension RegisteredServer {
    /// Whether the server is suspect, or has restarted after a non-durable run and the leader does not know yet whether that run crashed.
    package func mayLackRows(_ facts: ObservedServer?) -> Bool {
        guard case .unsynced(let run) = durability else { return durability == .suspect }
        return facts?.startedAt.map { $0 != run.startedAt } ?? false
    }

    /// Whether the server may lack rows, and somebody other than Kingbus has switched `read_only` off. Such a server may only become
    /// writable in a bypass, or after an operator has accepted it.
    func isWritableWhileSuspect(_ facts: ObservedServer) -> Bool {
        mayLackRows(facts) && !facts.isReadOnly && !facts.waitsForACK && !facts.wasBypassed
    }

    /// Why the server ``mayLackRows(_:)``, as a clause; nil if it has all its rows.
    func reasonToSuspect(_ facts: ObservedServer?) -> String? {
        guard mayLackRows(facts) else { return nil }
        return durability == .suspect ? Durability.suspicion : "it restarted after running with non-durable settings, and may have crashed"
    }
}
