import Common
import LogFormat
import MySQLClient
import NIOCore

@testable import NodeFailover

/// What an operator decides.
extension FailoverSimulation {
    /// An operator sets the failover policy, and the zones of the servers.
    func choosePolicy() {
        let crossesZones = chance(70)
        let (zones, detectSeconds) = (servers.map { _ in ["", "east", "east", "west"][Int(draw(0...3))] }, chance(30) ? draw(4...8) : 3)
        let times: [FailoverPolicy.RefusalTime] = [.usual, .usual, .unset, .never, .after(milliseconds: draw(50...2000))]
        let refusalTime = times[Int(draw(0...4))]
        let maxPerHour = wallSecond > 1000 ? 1 : draw(1...3)
        commit(by: "ann") { settings in
            (settings.failover.policy.detectSeconds, settings.failover.policy.maxPerHour) = (detectSeconds, maxPerHour)
            (settings.failover.policy.crossesZones, settings.failover.policy.refusalTime) = (crossesZones, refusalTime)
            if detectSeconds > 3 { settings.failover.policy.probesHost = false }
            for (var server, zone) in zip(settings.failover.servers, zones) {
                server.zone = zone
                settings.register(server, at: wallClock)
            }
            return true
        }
    }

    /// A person runs `bypass`. The command can be slow, or die after any step.
    func bypass() {
        guard !isHealed else { return }
        let run = SimulatedBypass(at: servers, session: nextSession, until: chance(20) ? wallClock + 20_000_000 / wallSecond : 0, sabotage)
        nextSession += 1
        runningBypasses += 1
        advance(run)
    }

    func advance(_ run: SimulatedBypass) {
        if chance(3) { run.end("dies") } else { run.advance() }
        guard let outcome = run.outcome else { return later(draw(500...(chance(10) ? 4_000_000 : 20_000))) { $0.advance(run) } }
        note("a bypass \(outcome)")
        runningBypasses -= 1
        guard outcome == "has begun" else { return }
        totals.bypasses += 1
        for server in servers where server.isBypassing && server.isTampered && isReplica(server.name) {
            bypassedReplicas.insert(server.name)
        }
        if chance(90) { later(draw(0...15_000_000)) { $0.endBypass() } }
    }

    func endBypass() {
        guard hasLeader else { return later(1_000_000) { $0.endBypass() } }
        let ending = makeView().bypasses.map { $0.at(sabotage == .endsBypassAtOnce ? .ended : .ending) }
        note("a person wants the bypass to end")
        commit(by: "ann") { settings in
            settings.record(bypasses: ending)
            return true
        }
    }

    func beginMaintenance() {
        guard !isHealed else { return }
        later(draw(5_000_000...40_000_000)) { $0.beginMaintenance() }
        guard hasLeader else { return }
        if chance(25) { return beginLeaving() }
        let name = chance(50) ? "" : servers[Int.random(in: servers.indices, using: &random)].name
        let maintenance = Maintenance(
            server: name, since: wallClock, until: wallClock + draw(1_000_000...20_000_000) / wallSecond, reason: "work",
            epoch: settings.failover.maintenance(of: name, at: wallClock)?.epoch ?? makeView().completeEpoch)
        note("\(maintenance.subject) is in maintenance until \(Double(maintenance.until * wallSecond) / 1e6)")
        totals.maintenances += 1
        commit(by: "ann") { settings in
            settings.failover.begin(maintenance)
            return true
        }
    }

    /// A person begins to give a replica back, is interrupted, and registers it again later.
    func beginLeaving() {
        let name = servers[Int.random(in: servers.indices, using: &random)].name
        guard settings.failover[name]?.standing == .member, commit(by: "ann", { $0.setLeaving(true, of: name) }) else { return }
        note("\(name) is being given back")
        later(draw(1_000_000...20_000_000)) { $0.commit(by: "ann") { $0.setLeaving(false, of: name) } }
    }

    /// The primary is cut off, and a person makes a replica writable and asks Kingbus to adopt it.
    func promoteByHand(insteadOf primary: SimulatedServer) {
        let replicas = servers.filter { $0 !== primary && $0.answers && settings.failover[$0.name]?.standing == .member }
        guard primary.isReachable, let server = replicas.randomElement(using: &random) else { return }
        note("\(primary.name) is cut off, and \(server.name) is to be promoted by hand")
        primary.isReachable = false
        later(draw(3_000_000...15_000_000)) { _ in primary.isReachable = true }
        promoteByHand(server)
    }

    func promoteByHand(_ server: SimulatedServer) {
        // The person may not wait for the replica to have everything.
        if chance(30) { server.isReplicating = false }
        later(draw(0...500_000)) { simulation in
            guard server.isRunning, simulation.isReplica(server.name) else { return }
            server.isReplicating = false
            server.setWritable(true)
            if server.mark != nil || simulation.runningBypasses > 0 { simulation.isBypassOverruled = true }
            simulation.later(simulation.draw(600_000...3_000_000)) { $0.adopt(server) }
            simulation.later(simulation.draw(8_000_000...15_000_000)) {
                // If it was not adopted, or is not opened, the person gives up.
                if $0.settings.failover.openPrimary?.name != server.name, !server.isReadOnly, !server.waitsForACK {
                    server.setWritable(false)
                }
            }
        }
    }

    func adopt(_ server: SimulatedServer) {
        var view = makeView()
        view.required = sabotage == .adoptsIncomplete ? GTIDSet() : executed
        guard hasLeader, let registered = settings.failover[server.name], let adoption = try? Adoption(of: registered, view),
            commit(by: "ann", { adoption.apply(to: &$0, required: view.required, at: wallClock) })
        else { return }
        note("a person has \(server.name) adopted")
        if let name = settings.failover.primary?.former, !seenShutdowns.contains(name) { givenUp.insert(name) }
        totals.adoptions += 1
        ownStep = settings.failover.primary
        if !executed.isSubset(of: server.executed) { fail("\(server.name) is adopted, and lacks \(executed.subtracting(server.executed))") }
    }

    func heal() {
        isHealed = true
        note("the faults end")
        for server in servers {
            server.isReachable = true
            restart(server)
        }
        help()
    }

    /// A person copies the primary's data to servers that cannot be brought back automatically, and starts replication that somebody has stopped.
    func help() {
        later(1_000_000) { $0.help() }
        for server in servers where !server.isRunning { restart(server) }
        // A person reads the alert about a duplicate server_id some time later.
        for server in servers where now > Self.duration + 30_000_000 { server.serverID = server.number }
        if losesServers || hasMishaps || hasRegions, now > max(Self.duration, reportedAt) + 25_000_000, (now / 1_000_000).isMultiple(of: 5)
        {
            followAlerts()
        }
        let primary = settings.failover.primary
        // Kingbus does not end the writes at a server that a person has made writable. That person reads the status.
        for server in servers where now > Self.duration + 20_000_000 && server.isTampered {
            guard waitsFor == "\(server.name) to become read-only" else { continue }
            note("\(server.name) is made read-only")
            server.setWritable(false)
        }
        // A slow write begins the steady minute again, so a person loses patience. That person also overrules the bypass of a held server.
        if hasBypasses, now > Self.duration + 90_000_000, case let running = makeView().bypasses, !running.isEmpty {
            let isStuck = waitsFor.hasPrefix("the server that is in bypass mode")
            isBypassOverruled = isBypassOverruled || isStuck
            settings.record(bypasses: running.map { $0.at(isStuck ? .ended : .ending) })
        }
        // Only a person gives up an adoption.
        if let primary, primary.cause == .adoption, now > Self.duration + 20_000_000 {
            _ = settings.redirectPrimary(to: primary.former, of: primary.epoch)
        }
        for server in servers where settings.failover[server.name]?.standing == .member && primary?.server != server.name {
            if primary?.step == .open, server.executed.isSubset(of: executed) { server.isReplicating = true }
        }
        for server in servers where settings.failover[server.name]?.durability == .suspect && !server.isLost {
            note("\(server.name) gets its rows back, and is accepted")
            // After a reset that no node has seen, its GTIDs stand for other rows. Only a copy repairs that.
            if server.hasResetGTIDs, primary?.server != server.name { server.clone(log) } else { server.restoreRows() }
            commit(by: "ann") { $0.changeDurability(of: server.name, from: .suspect, to: server.facts.durability ?? .synced) }
        }
        for server in servers where !server.isLost {
            guard settings.failover[server.name]?.standing == .held || settings.failover.rows["\(server.uuid)"].hadFilter else { continue }
            note("\(server.name) gets a copy")
            if bypassedReplicas.remove(server.name) != nil { isBypassOverruled = true }
            server.clone(log)
            // A copy ends with a restart, and the node polls the server before it registers it again.
            answers[server.name]?.progress = ServerProgress()
            settings.failover.rows.forget("\(server.uuid)")
            settings.recordCheck(of: settings.failover[server.name]?.unchecked ?? GTIDSet(), at: server.name)
            _ = settings.setStanding(.fenced, of: server.name, surplus: settings.failover[server.name]?.surplus ?? GTIDSet())
        }
    }
}
