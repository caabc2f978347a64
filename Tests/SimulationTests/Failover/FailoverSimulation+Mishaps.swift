import Common
import LogFormat
import MySQLClient
import NIOCore
import NodeUpstream

@testable import NodeFailover

/// The rarer faults and settings. Only some runs have them, so that the others still reach long chains of the usual faults.
extension FailoverSimulation {
    func beginMishaps() {
        if chance(50) {
            hook = FailoverHook(path: "hook", timeoutSeconds: 10, isRequired: chance(50))
            hooks = HookSchedule(for: hook)
        }
        (settings.failover.policy.stuckSeconds, settings.failover.policy.enablesEvents) = (5, true)
        settings.failover.policy.targetLagSeconds = 1
        for server in servers { (server.hasEnabledEvent, server.failsInReset) = (server.number == 0, chance(50)) }
        later(draw(1_000_000...5_000_000)) { $0.causeMishap() }
    }

    func causeMishap() {
        guard !isHealed else { return }
        later(draw(500_000...5_000_000)) { $0.causeMishap() }
        let server = servers[Int.random(in: servers.indices, using: &random)]
        guard server.isRunning else { return }
        if server.name == settings.failover.openPrimary?.name { disturb(primary: server) } else { disturb(replica: server) }
    }

    private func disturb(primary server: SimulatedServer) {
        switch draw(0...8) {
        case 0: set(\.hasStalledDisk, at: server, "has a stalled disk")
        case 1: set(\.refusesLogins, at: server, "refuses logins")
        case 2:
            note("\(server.name) loses a saved setting")
            server.lacksSavedSetting = true
        // The commits of a bypass are lost with the end of a binlog.
        case 3...4 where !hasBypasses:
            note("\(server.name) crashes, and loses the end of its binlog")
            server.crashLosingTail()
            later(draw(200_000...6_000_000)) { $0.restart(server) }
        case 5 where !hasBypasses && !server.isReadOnly && !server.isTampered && !executed.committed(at: "\(server.uuid)").isEmpty:
            // The server must be re-cloned afterwards. If it were the last one, only a restore from a backup could help.
            guard servers.contains(where: { $0 !== server && !$0.isLost }) else { return }
            note("somebody resets the GTIDs of \(server.name)")
            server.resetGTIDs()
        case 6...7 where hasLeader && settings.failover.primary?.step == .open: requestChange(to: "", isForced: false)
        default:
            // The nodes keep what a server still needs.
            purged = servers.reduce(executed) { $0.intersection($1.executed) }
        }
    }

    private func disturb(replica server: SimulatedServer) {
        switch draw(0...8) {
        case 0 where server.isReadOnly: set(\.isLocked, at: server, "has a global read lock")
        case 1: set(\.hasLockedTable, at: server, "has a locked table")
        case 2: set(\.refusesLogins, at: server, "refuses logins")
        case 3 where server.isReplicating: set(\.hasTornRelayLog, at: server, "has a torn relay log")
        case 4 where server.isReplicating: set(\.hasOldPassword, at: server, "has an old password for the nodes")
        case 5 where server.isReadOnly && isReplica(server.name):
            note("somebody switches semi-synchronous replication on at \(server.name)")
            server.switchWaitingOn()
        case 6 where lostNodes.isEmpty:
            note("a follower is lost")
            lostNodes = [nodes[1]]
            later(draw(1_000_000...20_000_000)) { $0.lostNodes = [] }
        case 7 where hasLeader && server.lockHolder == nil: changeOnRequest(server, for: draw(100_000...3_000_000))
        case 8 where servers.count > 2 && isReplica(server.name) && !hasBypasses:
            set(\.hasStalledDisk, at: server, "has a stalled disk")
            later(1_000_000) { if $0.hasLeader, $0.lossRisk == nil, !$0.isHealed { $0.requestChange(to: server.name, isForced: true) } }
        default: break
        }
    }

    /// Chance alone rarely meets the moment in which a server is chosen.
    func disturb(chosen server: SimulatedServer) {
        guard hasMishaps, !isHealed, server.isRunning, settings.failover[server.name]?.standing == .member, server.isReadOnly else {
            return
        }
        switch settings.failover.primary?.cause == .request && chance(50) ? 0 : draw(0...11) {
        case 0: set(\.isLocked, at: server, "has a global read lock")
        case 1: set(\.hasLockedTable, at: server, "has a locked table")
        case 2 where server.isReplicating: set(\.hasTornRelayLog, at: server, "has a torn relay log")
        case 3: tamper(with: server)
        case 4...6:
            guard let other = servers.first(where: { $0 !== server && $0.answers && settings.failover[$0.name]?.standing == .member })
            else { return }
            changeOnRequest(server, for: 4_000_000)
            promoteByHand(other)
        default: break
        }
    }

    /// A playbook switches `read_only` off at a primary that has restarted.
    func disturb(restarted server: SimulatedServer) {
        guard hasMishaps, !isHealed, !server.lostRows.isEmpty, server.name == settings.failover.openPrimary?.name, chance(50) else {
            return
        }
        note("a playbook opens the suspect \(server.name)")
        server.setWritable(true)
    }

    /// Lets a state last for a while, unless Kingbus ends it.
    private func set(_ state: ReferenceWritableKeyPath<SimulatedServer, Bool>, at server: SimulatedServer, _ predicate: String) {
        note("\(server.name) \(predicate)")
        server[keyPath: state] = true
        later(draw(1_000_000...20_000_000)) { _ in server[keyPath: state] = false }
    }

    /// A command such as `servers add` holds the lock of tasks.
    private func changeOnRequest(_ server: SimulatedServer, for time: UInt64) {
        let session = nextSession
        nextSession += 1
        server.lockHolder = session
        requests.begin(at: server.name)
        later(time) { simulation in
            if server.lockHolder == session { server.lockHolder = nil }
            simulation.requests.end(at: server.name, simulation.clock)
        }
    }

    /// Whether the cluster refuses the primary. It does from the moment at which that lacks transactions which it has committed itself.
    func isBarred(_ primary: SimulatedServer) -> Bool {
        guard hasMishaps else { return false }
        let uuid = "\(primary.uuid)"
        if !settings.upstream.barsForLoss(uuid), primary.hasResetGTIDs || !executed.committed(at: uuid).isSubset(of: primary.logged) {
            note("the cluster refuses \(primary.name)")
            settings.upstream.blocks.append(
                UpstreamBlock(serverUUID: uuid, code: UpstreamFailure.code(of: .upstreamErrant), message: "", hint: "", gtids: GTIDSet()))
        }
        return settings.upstream.barsForLoss(uuid)
    }

    /// Runs the calls of the hook that are due, and writes their results to the log.
    func tendHooks() {
        guard hook != nil, !isBusy, hasLeader else { return }
        if commit({ hooks.record(in: &$0, at: wallClock) }) { return }
        for call in hooks.wanted where !runningHooks.contains(call) {
            runningHooks.append(call)
            later(draw(10_000...1_500_000)) { [term] simulation in
                guard simulation.term == term else { return }
                simulation.runningHooks.removeAll { $0 == call }
                let hasFailed = !simulation.isHealed && simulation.chance(15)
                simulation.hooks.recordEnd(call, failure: hasFailed ? "ended with exit code 1" : nil, at: simulation.clock)
            }
        }
    }
}
