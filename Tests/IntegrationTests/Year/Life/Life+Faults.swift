import Foundation
import Synchronization
import TestSupport

/// The machines behind the numbers of a plan.
struct Hosts: Sendable {
    /// The primary, and then the replicas.
    private let servers: [MySQLServer]
    private let machines: [Int]
    private let members: [Int]
    let epoch: UInt64

    init(of site: YearSite) async throws {
        servers = try await site.roles()
        let used = servers.map(site.machine)
        machines = used + (0..<3).filter { !used.contains($0) }
        members = site.members
        epoch = try await site.report().primary.epoch
    }

    func machine(_ host: Int) -> Int { machines[host] }
    func server(_ host: Int) -> MySQLServer { servers[min(host, servers.count - 1)] }
    /// The machine of its node, or of the node that has replaced it.
    func node(_ host: Int) -> Int { members.contains(machines[host]) ? machines[host] : YearSite.spareMachine }
}

/// Causes the faults of an episode, judges the writes meanwhile, and ends the faults.
extension Life {
    /// How long the last fault lasts before the writes are judged. It is more than a primary may be silent.
    private var hold: Duration { plan.detectionTime + .seconds(1) }
    /// How long writes may then stay away. The manual has some seconds, on a quiet machine.
    private static let writeDeadline = Duration.seconds(20).ifQuiet

    func strike(_ episode: LifePlan.Episode, at hosts: Hosts) async throws {
        guard !episode.events.isEmpty else { return }
        let (judged, arePromised) = (Signal(), episode.promisesWrites(servers: plan.servers))
        isJudgingFailure = arePromised && episode.events.contains { !$0.fault.failing.isEmpty }
        defer { isJudgingFailure = false }
        try await withThrowingTaskGroup(of: Void.self) { group in
            defer { judged.set() }
            for event in episode.events {
                try await wait(for: event.start, after: hosts.epoch)
                let begun = Signal()
                group.addTask {
                    defer { begun.set() }
                    try await self.carryOut(event, of: episode, at: hosts, begun: begun, until: judged)
                }
                try await begun.wait()
            }
            // This is the length of the faults. The wait for the writes has its own deadline.
            try await Task.sleep(for: hold)
            try await judgeWrites(arePromised: arePromised)
            try await judgeWayOut(in: episode, at: hosts)
            try await judgeMaintenance(in: episode, at: hosts)
            judged.set()
            try await group.waitForAll()
        }
    }

    /// `healthy` is true: the writes survive a fault that comes as soon as it is printed.
    func strike(_ sequel: LifePlan.Sequel, notBefore settled: ContinuousClock.Instant) async throws {
        if sequel.waitsForHealth {
            try await onCall.followHints { $0?.isHealthy == true && settled < .now }
            try await onCall.resumeAutomaticFailover()
            try await onCall.followHints { $0?.isHealthy == true }
        } else {
            try? await eventually("a server to return", within: .seconds(8), pausingUpTo: .milliseconds(100)) {
                try await site.report().servers.allSatisfy { $0.standing != "left" }
            }
        }
        guard let hosts = try? await Hosts(of: site) else { return }
        site.journal.add("the sequel: \(sequel.fault)")
        isJudgingFailure = sequel.waitsForHealth
        defer { isJudgingFailure = false }
        try await cause(sequel.fault, at: hosts) { if sequel.waitsForHealth { try await judgeWrites(arePromised: true) } }
    }

    private func wait(for start: LifePlan.Event.Start, after epoch: UInt64) async throws {
        switch start {
        case .after(let milliseconds): try await Task.sleep(for: .milliseconds(milliseconds))
        case .atStep(let step):
            let steps = LifePlan.Event.steps.drop { $0 != step }
            try? await eventually(step, within: plan.detectionTime + .seconds(3), pausingUpTo: .milliseconds(20)) {
                let primary = try await site.report().primary
                return steps.contains(primary.step) && (primary.step != "open" || primary.epoch > epoch)
            }
        }
    }

    private func carryOut(_ event: LifePlan.Event, of episode: LifePlan.Episode, at hosts: Hosts, begun: Signal, until judged: Signal)
        async throws
    {
        var excuses: [Int] = []
        switch event.fault {
        case .shutDown(let host), .reboot(let host):
            if episode.excusesShutdown(of: host) { excuses = [site.excuses.begin(at: hosts.server(host))] }
        default: break
        }
        try await cause(event.fault, at: hosts) {
            site.excuses.end(excuses)
            site.journal.add("begins: \(event.fault)")
            begun.set()
            if let milliseconds = event.milliseconds {
                try? await Task.sleep(for: .milliseconds(milliseconds))
            } else {
                try await judged.wait()
            }
        }
        site.journal.add("has ended: \(event.fault)")
    }

    // MARK: - Judging

    /// Waits for a commit. If none is promised, it waits only until the pause has a name.
    private func judgeWrites(arePromised: Bool) async throws {
        let began = ContinuousClock.now
        var status: NodeReport?
        while !application.hasCommitted(after: began) {
            status = try await onCall.look()
            let hasName = application.pause > YearJudge.longPause && !judge.causes(in: status).isEmpty
            if !arePromised, site.soundNodes.count < 2 || hasName { return }
            guard began + Self.writeDeadline > .now else {
                throw Violation(arePromised ? .unannounced : .unnamed, status?.complaints ?? "no status")
            }
            if arePromised, let status { try await onCall.answerCallForFailover(in: status) }
            try await Task.sleep(for: .milliseconds(500))
        }
        site.journal.add("writes go on")
    }

    private func judgeWayOut(in episode: LifePlan.Episode, at hosts: Hosts) async throws {
        let machines = episode.losses.map { fault in
            if case .kill(let host, _) = fault { site.machine(of: hosts.server(host)) } else { hosts.machine(fault.failing.first ?? 0) }
        }
        let lost = site.servers.filter { machines.contains(site.machine(of: $0)) }
        guard !lost.isEmpty, lost.count < site.servers.count, site.soundNodes.count >= 2 else { return }
        try await onCall.bringWritesBack(without: lost)
    }

    private func judgeMaintenance(in episode: LifePlan.Episode, at hosts: Hosts) async throws {
        guard let first = episode.events.first, first.milliseconds == nil, case .maintenance(let host) = first.fault, episode.job == nil,
            !episode.events.contains(where: \.fault.isRequest), let primary = try? await site.report().primary, primary.epoch > hosts.epoch,
            host == nil || host == 0 || primary.server == host.map({ hosts.server($0).name })
        else { return }
        throw Violation(.maintenance, "\(primary)")
    }

    // MARK: - Causing

    private func cause(_ fault: LifeFault, at hosts: Hosts, during body: () async throws -> Void) async throws {
        func mysqld(_ host: Int) -> Service { site.mysqld[site.machine(of: hosts.server(host))] }
        func port(_ port: LifeFault.Port, _ host: Int) -> Int {
            let ports = NodeProcess.portsOfMachine
            return [.server: hosts.server(host).port, .peer: ports.peer, .binlog: ports.mysql, .admin: ports.admin][port] ?? 0
        }
        switch fault {
        case .kill(let host, let repair):
            try await mysqld(host).whileDown {
                try await body()
                if let repair { try await self.repair(hosts.server(host), by: repair) }
            }
        case .shutDown(let host): try await mysqld(host).whileDown(by: SIGTERM, body)
        case .pausedServer(let host): try await pause(mysqld(host), during: body)
        case .cutOff(let host):
            try await site.network.with([.cutOff(port: hosts.server(host).port)], at: site.machine(of: hosts.server(host))) {
                if plan.has(.bulk) { application.send(with: YearShop.bulk) }
                try await body()
            }
        case .lostSuccessor:
            let (former, machine) = (hosts.server(0), site.machine(of: hosts.server(0)))
            try await site.network.with([.cutOff(port: former.port)], at: machine) {
                try await eventually("commits to wait") { application.pause > .seconds(1) }
                await site.mysqld[machine].hold()
            }
            try await onCall.bringWritesBack(without: [former])
            let successor = try await site.roles()[0]
            try await site.mysqld[site.machine(of: successor)].whileDown {
                site.mysqld[machine].release()
                try await onCall.bringWritesBack(without: [successor])
                try await body()
            }
        case .killedLeader:
            _ = try? await site.status()
            try await site.nodes[site.state.withLock { $0.lastLeader }].whileDown(body)
        case .killedNodes:
            for node in site.nodes { await node.hold() }
            defer { for node in site.nodes { node.release() } }
            if plan.has(.bulk) { application.send(with: YearShop.bulk) }
            try await body()
        case .pausedNode(let host): try await disturb([hosts.node(host)]) { try await pause(site.nodes[hosts.node(host)], during: body) }
        case .stalledDisk(let host):
            let name = "kb\(hosts.node(host) + 1)"
            try site.disk.begin(name)
            defer { try? site.disk.end(name) }
            try await disturb([hosts.node(host)], during: body)
        case .lostStore:
            let (here, away) = (site.folder.path("archive"), site.folder.path("archive.away"))
            guard (try? FileManager.default.moveItem(atPath: here, toPath: away)) != nil else { return try await body() }
            try await body()
            try FileManager.default.moveItem(atPath: away, toPath: here)
        case .powerLoss(let host):
            let machine = hosts.machine(host)
            let services = [site.nodes[machine]] + site.mysqld.dropFirst(machine).prefix(1)
            // The host goes silent first, so that no other one learns of the end of its programs.
            try await drop([.isolation], at: machine) {
                let disk = site.servers.dropFirst(machine).first?.disk
                for service in services { service.signal(SIGSTOP) }
                try disk?.cutPower()
                for service in services { await service.hold() }
                try await disk?.restorePower()
                try await body()
            }
            for service in services { service.release() }
        case .reboot(let host):
            let machine = hosts.machine(host)
            let services = [site.nodes[machine]] + site.mysqld.dropFirst(machine).prefix(1)
            await withTaskGroup(of: Void.self) { group in
                for service in services { group.addTask { await service.hold(by: SIGTERM) } }
            }
            defer { for service in services { service.release() } }
            try await body()
        case .partition(let host): try await drop([.partition], at: hosts.machine(host), during: body)
        case .oneWay(let from, let to, let closed):
            let rule = NetworkFault.drop(from: site.network.members[hosts.machine(from)].address, port: closed.map { port($0, to) })
            try await drop([rule], at: hosts.machine(to), during: body)
        case .closedPorts(let host, let ports):
            try await drop(ports.map { .drop(port: port($0, host)) }, at: hosts.machine(host), during: body)
        case .flapping(let host, let down, let up):
            try await disturb([hosts.machine(host)]) {
                try await site.network.withFlappingLink(
                    at: hosts.machine(host), down: .milliseconds(down), up: .milliseconds(up), during: body)
            }
        case .backupLock(let host): try await hosts.server(host).withSession(MySQLServer.backupLock, patience: .seconds(2), during: body)
        case .globalReadLock(let host):
            try await hosts.server(host).withSession(MySQLServer.globalReadLock, patience: .seconds(2), during: body)
        case .writable(let host): try await keepWritable(hosts.server(host), during: body)
        case .change(let host, let isDelayed, let isForced):
            if isDelayed { application.send { _ in "DO SLEEP(2)" } }
            // Kingbus may refuse the change, or give it up.
            async let change = site.shell(
                "kingbus-ctl failover --to \(hosts.server(host).name) --timeout 15s\(isForced ? " --force" : "")", as: .bob)
            try await body()
            _ = try await change
        case .maintenance(let host):
            let subject = host.map { " \(hosts.server($0).name)" } ?? ""
            try await site.shell("kingbus-ctl maintenance on\(subject) --for 10m --reason test", as: .bob)
            try await body()
            // Another fault of the episode can keep all nodes away.
            try await Repetition.run("maintenance off", after: ["unreachable"]) {
                try await Control.succeed(["maintenance off\(subject)"]) {
                    try await site.shell("kingbus-ctl " + $0.joined(separator: " "), as: .bob)
                }
            }
        case .restart, .promotion:
            try await onCall.insist(on: "failover auto off")
            try await mysqld(0).whileDown {
                if case .promotion(let adopts) = fault { try await promote(hosts.server(1), adopts: adopts) }
                try await body()
            }
        }
    }

    private func pause(_ service: Service, during body: () async throws -> Void) async throws {
        service.signal(SIGSTOP)
        defer { service.signal(SIGCONT) }
        try await body()
    }

    private func disturb(_ machines: [Int], during body: () async throws -> Void) async throws {
        site.state.withLock { $0.disturbed += machines }
        defer {
            site.state.withLock { state in
                for machine in machines { state.disturbed.remove(at: state.disturbed.firstIndex(of: machine) ?? 0) }
            }
        }
        try await body()
    }

    private func drop(_ rules: [NetworkFault], at machine: Int, during body: () async throws -> Void) async throws {
        try await disturb([machine]) { try await site.network.with(rules, at: machine, during: body) }
    }

    /// Stops the replication of a server and makes it writable, as a person does to change its schema.
    private func keepWritable(_ server: MySQLServer, during body: () async throws -> Void) async throws {
        let excuse = site.excuses.begin(at: server)
        defer { site.excuses.end([excuse]) }
        try await site.run("STOP REPLICA; SET GLOBAL read_only = OFF", on: server)
        try await body()
        try await eventually("\(server.name) to replicate again") {
            // After a restart it was read-only, and may have become the primary.
            if try await site.report().primary.server != server.name {
                try await site.run("SET GLOBAL super_read_only = ON; START REPLICA", on: server)
            }
            return true
        }
    }

    private func promote(_ replica: MySQLServer, adopts: Bool) async throws {
        site.excuseUntilHealthy(replica)
        try await site.run("STOP REPLICA; RESET REPLICA ALL; SET GLOBAL read_only = OFF", on: replica, within: .seconds(90))
        application.learn(of: replica)
        // Kingbus refuses a server that lacks transactions. The alerts then show what to do.
        if adopts { try await site.shell("kingbus-ctl servers adopt \(replica.name) --timeout 15s", as: .bob) }
    }

    // MARK: - Repairs of a server

    /// Makes the copy that ``LifeFault/Repair/restoreBackup`` uses.
    func copyData(of server: MySQLServer) async throws {
        try? FileManager.default.removeItem(atPath: site.folder.path("copy"))
        try await site.run("CLONE LOCAL DATA DIRECTORY '\(site.folder.path("copy"))'", on: server, within: .seconds(90))
    }

    private func repair(_ server: MySQLServer, by repair: LifeFault.Repair) async throws {
        let (data, copy, files) = (server.folder.path("data"), site.folder.path("copy"), FileManager.default)
        guard repair == .restoreBackup else {
            try await site.shell("kingbus-ctl servers trim \(data)", as: .ann)
            return
        }
        // It keeps its saved settings, and gets a new server_uuid.
        try? files.moveItem(atPath: "\(data)/mysqld-auto.cnf", toPath: "\(copy)/mysqld-auto.cnf")
        try files.removeItem(atPath: data)
        try files.moveItem(atPath: copy, toPath: data)
        try await site.network.with([.cutOff(port: server.port)], at: site.machine(of: server)) {
            try await server.start()
            // A backup has no relay log.
            try await site.run("STOP REPLICA; RESET REPLICA", on: server)
        }
    }
}
