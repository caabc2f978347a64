import Common
import LogFormat
import MySQLClient

/// What a power cut does to a server: its GTIDs may no longer show its rows, and its relay log may be torn.
extension FailoverDecision {
    /// The next step that keeps ``RegisteredServer/durability`` true; nil if there is none. It changes nothing at a server.
    var trackDurability: Action? {
        for server in view.settings.servers where !server.isLeaving {
            guard let facts = observed(server.name), let run = facts.run, let present = facts.durability else { continue }
            func change(to new: Durability) -> Action { .change(.durability(of: server.name, from: server.durability, to: new)) }
            switch server.durability {
            case .suspect: break
            case .synced: if present != .synced { return change(to: present) }
            case .unsynced(let last) where last.startedAt == run.startedAt:
                if present == .synced, view[server.name].progress.syncs.coverEarlierCommits { return change(to: .synced) }
            case .unsynced(let last):
                let check = ServerTask.findCrash(after: last, before: run.startedAt)
                if let found = view[server.name].crashCheck, found.task == check {
                    return change(to: found.hasCrashed ? .suspect : present)
                }
                if view[server.name].isReady { return .perform(check, on: server.name) }
            }
        }
        return nil
    }

    /// Whether a replica cannot read its relay log, and the cluster can serve all that was in it. Otherwise that log may be the last copy.
    package func canRefetchRelayLog(_ facts: ObservedServer) -> Bool {
        guard let channel = facts.channel, channel.hasTornRelayLog, channel.usesGTIDs, let retrieved = channel.retrieved else {
            return false
        }
        return view.required.union(retrieved).subtracting(facts.executed).isSubset(of: view.log.subtracting(view.purged))
    }

    /// Nil unless ``canRefetchRelayLog(_:)``. It is done once after a start: if the error returns, it has another cause.
    func refetchRelayLog(at name: String, _ facts: ObservedServer) -> Action? {
        let run = facts.startedAt ?? 0
        guard canRefetchRelayLog(facts), facts.isReadOnly, !view[name].wasRestored, view[name].evidence.refetchedRun != run else {
            return nil
        }
        return .perform(.refetchRelayLog(inRun: run), on: name)
    }
}

extension RegisteredServer {
    /// Whether it is suspect, or has restarted after a run without syncs and the leader has yet to find out how that run ended.
    ///
    /// - Parameter facts: its last answer; nil if there is none.
    package func mayLackRows(_ facts: ObservedServer?) -> Bool {
        guard case .unsynced(let run) = durability else { return durability == .suspect }
        return facts?.startedAt.map { $0 != run.startedAt } ?? false
    }

    /// Whether it may lack rows, and somebody has switched `read_only` off. Only a bypass or a person's acceptance may open it.
    func isOpenedUnduly(_ facts: ObservedServer) -> Bool {
        mayLackRows(facts) && !facts.isReadOnly && !facts.waitsForACK && !facts.wasBypassed
    }

    /// ``mayLackRows(_:)`` as a clause; nil if it does not.
    func reasonToSuspect(_ facts: ObservedServer?) -> String? {
        guard mayLackRows(facts) else { return nil }
        return durability == .suspect ? Durability.suspicion : "it restarted after running with non-durable settings, and may have crashed"
    }
}
