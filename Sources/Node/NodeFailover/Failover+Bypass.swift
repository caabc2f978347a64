import Bypass
import Common
import LogFormat
import MySQLClient
import NodeConsensus

/// Serves `kingbus-ctl bypass` on a node. A bypass disables semi-sync on the primary, so that applications can commit while the cluster has
/// no quorum. ``BypassPlan`` has the rules; this extension gives it what the node knows, and the node's connections to the servers.
extension Failover {
    /// Lets the primary commit without the cluster. This needs no leader. It prefers the connections that this node keeps in reserve,
    /// because blocked commits may have used up the primary's `max_connections`.
    /// - Parameter perform: gets the plan on a thread of its own, and carries it out unless this is a dry run.
    package func bypass(isForced: Bool, perform: @escaping @Sendable (BypassRun, BypassPlan) throws(BypassRefusal) -> Void)
        async throws(BypassRefusal) -> BypassPlan
    {
        let state = consensus.committed.snapshot.state
        let settings = state.settings.failover
        // The plan must know which servers are former primaries that have not rejoined, and which have non-durable settings.
        var known = BypassPlan.Knowledge(
            primaryUUID: settings.openPrimary?.serverUUID,
            closedUUIDs: Set(settings.servers.filter { $0.standing != .member }.map(\.serverUUID)),
            required: state.requiredOfServers, unsyncedUUIDs: Set(settings.servers.filter { $0.durability != .synced }.map(\.serverUUID)))
        // Without a leader, a primary change that has started cannot finish. The bypass may then continue with the former primary.
        if consensus.currentRole.leader == nil { known.interruptedUUID = settings.interruptedPrimary?.serverUUID }
        let targets = settings.servers.map { bypassTarget($0, isNeeded: $0.priority > 0 || $0.serverUUID == known.primaryUUID) }
        let result: Result<BypassPlan, BypassRefusal> = await withCheckedContinuation { continuation in
            WorkerThread { [known] in
                // `BypassRun` gives the reserved connections back when it is deallocated, as this function ends. The next request needs
                // them, so that must happen before this request returns.
                func run() throws(BypassRefusal) -> BypassPlan {
                    let run = BypassRun(targets)
                    let plan = try run.plan(known: known, isForced: isForced)
                    try perform(run, plan)
                    return plan
                }
                continuation.resume(returning: Result(catching: run))
            }.detach()
        }
        for server in settings.servers { monitor.pollNow(server.name) }
        return try result.get()
    }

    /// `isNeeded` is false for a server that neither is nor can become the primary. Its login gets less time.
    private func bypassTarget(_ server: RegisteredServer, isNeeded: Bool) -> BypassRun.Target {
        let target = environment.target(server)
        let reserve = monitor.reserve(at: server.name)
        let isUnreachable = monitor.unreachable.contains(server.name)
        return BypassRun.Target(
            name: server.name, isCandidate: server.priority > 0, serverUUID: server.serverUUID,
            connect: { () throws(ClientError) in
                if let connection = reserve?.acquire() { return connection }
                guard let target else { throw ClientError(.unsupported, at: server.address, "its password cannot be decrypted") }
                guard !isUnreachable else { throw ClientError(.unreachable, at: server.address, "it does not respond") }
                return try BypassRun.logIn(to: target.url, password: target.password, isNeeded: isNeeded)
            }, release: { reserve?.giveBack($0) })
    }
}
