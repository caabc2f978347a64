import Common
import LogFormat
import MySQLClient
import NIOCore

@testable import NodeFailover

/// The faults of every run.
extension FailoverSimulation {
    func causeFault() {
        guard !isHealed else { return }
        later(draw(1_000_000...8_000_000)) { $0.causeFault() }
        causeOneFault()
    }

    func causeOneFault() {
        let primary = settings.failover.openPrimary.flatMap { self.server($0.name) }
        let server = chance(70) ? primary ?? servers[0] : servers[Int.random(in: servers.indices, using: &random)]
        switch Int.random(in: 0..<15, using: &random) {
        case 0...3 where server.isRunning:
            note("\(server.name) is killed")
            totals.kills += 1
            server.kill()
            later(draw(200_000...15_000_000)) { $0.restart(server) }
        case 4...5 where server.isReachable:
            (server.isReachable, server.isRejected) = (false, chance(30))
            note("\(server.name) is cut off\(server.isRejected ? " by a firewall that rejects" : "")")
            server.hasDDL = chance(10)
            later(draw(200_000...15_000_000)) { _ in server.isReachable = true }
            if server === primary { later(12_000_000) { $0.crashAfterReporting(server) } }
        case 6...7: changeLeader()
        case 10...11 where server.isRunning && settings.failover.primary?.step == .open: tamper(with: server)
        case 12 where server === primary: promoteByHand(insteadOf: server)
        case 13 where server.isRunning:
            note("a backup begins at \(server.name)")
            server.hasBackupLock = true
            later(draw(1_000_000...40_000_000)) { _ in server.hasBackupLock = false }
        case 14 where server.answers:
            // At a reboot, the leader stops together with the server.
            if chance(50) { changeLeader() }
            shutDownSlowly(server)
        default: requestChange()
        }
    }

    /// A clean shutdown closes the port first, and reports the waiting commits at its end.
    func shutDownSlowly(_ server: SimulatedServer) {
        note("\(server.name) begins to shut down")
        server.isShuttingDown = true
        later(draw(200_000...8_000_000)) { simulation in
            guard server.isRunning, server.isShuttingDown else { return }
            simulation.shutDown(server)
            simulation.later(simulation.draw(200_000...15_000_000)) { $0.restart(server) }
        }
    }

    func shutDown(_ server: SimulatedServer) {
        note("\(server.name) has shut down")
        if isPulling, server === source, server.isReachable, server.unsent(after: executed, limit: 1).isEmpty {
            drained.insert(server.name)
        }
        server.shutDown()
    }

    /// A server has run without syncs for long enough that the log notes it.
    func relax(_ server: SimulatedServer) {
        server.isUnsynced = true
        commit { $0.changeDurability(of: server.name, from: .synced, to: server.facts.durability ?? .synced) }
    }

    /// A person lets the commits of a former primary go on while it is still cut off, and it crashes.
    func crashAfterReporting(_ server: SimulatedServer) {
        guard server.isRunning, !server.isReadOnly, settings.failover[server.name]?.standing == .left,
            now > (lastSign[server.name] ?? 0) + 11_000_000
        else { return }
        note("\(server.name) stops waiting, and crashes")
        server.crash(afterReporting: nextRow, at: now / 1_000_000)
        nextRow += 1
        later(1_000_000) { $0.restart(server) }
    }

    /// A person does something at a server after which commits end without an ACK.
    func tamper(with server: SimulatedServer) {
        guard server.name == settings.failover.openPrimary?.name else {
            guard settings.failover[server.name]?.standing == .member else { return }
            note("\(server.name) is made writable")
            server.setWritable(true)
            return later(draw(200_000...10_000_000)) { if $0.isReplica(server.name), !server.isReadOnly { server.setWritable(false) } }
        }
        let shutsDown = chance(50)
        note("\(server.name) is cut off, and \(shutsDown ? "shut down" : "stops waiting")")
        // Kingbus may or may not see that commits have stopped waiting.
        later(draw(0...600_000)) { _ in server.isReachable = false }
        later(draw(0...(shutsDown ? 2_000_000 : 600_000))) { simulation in
            guard server.isRunning else { return }
            if shutsDown { simulation.shutDown(server) } else { server.switchWaitingOff() }
        }
        later(draw(3_000_000...15_000_000)) { simulation in
            server.isReachable = true
            simulation.restart(server)
        }
    }

    func restart(_ server: SimulatedServer) {
        guard !server.isRunning, !server.isLost else { return }
        let standing = settings.failover[server.name]?.standing
        if standing == .left, settings.failover[server.name]?.reason == "", server.isReachable, settings.failover.openPrimary != nil,
            chance(50)
        {
            let surplus = server.trim(to: executed)
            note("\(server.name) is trimmed by \(surplus)")
            if !surplus.isEmpty { _ = settings.setStanding(.left, of: server.name, surplus: surplus) }
            if !surplus.isEmpty, chance(sabotage == .keepsCutGTIDsFree ? 100 : 30) {
                later(draw(0...1_000_000)) { $0.writeAfterTrim(server) }
            }
        }
        note("\(server.name) starts")
        server.restart()
        disturb(restarted: server)
    }

    func writeAfterTrim(_ server: SimulatedServer) {
        guard !isHealed, server.isRunning, server.isReadOnly, [.left, .undone].contains(settings.failover[server.name]?.standing) else {
            return
        }
        note("somebody writes at the trimmed \(server.name)")
        server.commitByHand(row: nextRow)
        nextRow += 1
    }

    /// A replica has read from the closed primary itself, and crashes. It returns after these transactions may have been rolled back there.
    func leakToReplica() {
        guard hasLeaks, !isHealed, servers.count > 2, let former = settings.failover.primary.flatMap({ server($0.former) }),
            let replica = servers.last(where: { $0.answers && $0.isReadOnly && settings.failover[$0.name]?.standing == .member }),
            replica.isReplicating, replica.executed == executed, replica.serverID != former.serverID, !former.hasResetGTIDs
        else { return }
        let unsent = former.unsent(after: executed, limit: .max)
        // With these transactions, the last server could never be promoted.
        guard !unsent.isEmpty, servers.contains(where: { $0 !== replica && $0 !== former && !$0.isLost }) else { return }
        note("\(replica.name) gets the last transactions of \(former.name), and crashes")
        replica.replicate(from: unsent, limit: unsent.count)
        replica.kill()
        later(draw(5_000_000...30_000_000)) { $0.restart(replica) }
    }

    /// A new primary never returns after a crash. The former one has often not rejoined by then.
    func loseSoon(_ name: String) {
        guard losesServers, let server = server(name), chance(50) else { return }
        later(draw(0...4_000_000)) { simulation in
            guard !simulation.isHealed, server.isRunning, simulation.servers.count(where: { !$0.isLost }) > 1 else { return }
            simulation.note("\(name) is lost")
            server.kill()
            server.isLost = true
        }
    }

    /// - Parameter time: the longest time without a leader, in microseconds.
    func changeLeader(within time: UInt64 = 2_000_000) { if hasLeader { changeLeader(after: draw(50_000...time)) } }

    func changeLeader(after time: UInt64) {
        guard hasLeader else { return }
        note("the leader dies, or is paused")
        (hasLeader, routedAt) = (false, now)
        later(time) { simulation in
            simulation.term += 1
            (simulation.hasLeader, simulation.routedAt) = (true, simulation.now)
            simulation.isBusy = false
            simulation.memory = FailoverMemory()
            simulation.proxyDrain.end()
            simulation.ownStep = nil
            (simulation.hooks, simulation.runningHooks) = (HookSchedule(for: simulation.hook), [])
        }
    }

    func requestChange() {
        guard hasLeader, let target = servers.randomElement(using: &random) else { return }
        let isForced = chance(30)
        // The node refuses a change if no other server can become the primary.
        guard !FailoverDecision(makeView()).candidates(besides: [settings.failover.primary?.server ?? ""]).isEmpty else { return }
        requestChange(to: target.name, isForced: isForced)
    }

    func requestChange(to target: String, isForced: Bool) {
        guard !beginMove(to: target, isForced: isForced) else { return }
        let (epoch, lossRisk) = (settings.failover.primary?.epoch ?? 0, lossRisk)
        let ended = isForced ? makeView().bypasses.map { $0.at(.ended) } : []
        if !ended.isEmpty { isBypassOverruled = true }
        let isAccepted = commit(by: "ann") { settings in
            settings.record(bypasses: ended)
            return isForced
                ? FailoverDecision.Change.stopAcknowledging(.request, target: target, lossRisk: lossRisk, respondedAt: answeredAt).apply(
                    to: &settings, epoch: epoch, at: wallClock)
                : settings.leavePrimary(to: target, at: wallClock)
        }
        guard isAccepted else { return }
        if isForced, let name = settings.failover.primary?.former { givenUp.insert(name) }
        ownStep = settings.failover.primary
        note("a person wants \(target.isEmpty ? "another primary" : target)\(isForced ? " at once" : "")")
    }
}
