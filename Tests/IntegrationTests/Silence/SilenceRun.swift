import Foundation
import Glibc
import Synchronization
import TestSupport

/// Causes the faults of a plan at a healthy site, and ends them.
final class SilenceRun: Sendable {
    private let plan: SilencePlan
    private let stage: SilenceStage
    private var site: Site { stage.site }
    /// The names of the plan's hosts.
    private let hosts: [String]
    private let firstEpoch: UInt64
    private let begunFaults = Atomic(0)
    private let isJudged = Atomic(false)

    init(_ plan: SilencePlan, on stage: SilenceStage) async throws {
        self.plan = plan
        self.stage = stage
        let primary = try await stage.site.settleServers()
        hosts = [primary] + stage.site.names.filter { $0 != primary }
        firstEpoch = stage.watch.epoch
    }

    /// - Returns: what has happened, in a few words.
    /// - Throws: `CommandFailed` or `TimedOut` with the rule that is broken.
    func run() async throws -> String {
        try await site.lead(from: site.node(beside: hosts[plan.leader]))
        site.note("seed \(plan.seed), hosts \(hosts): \(plan)")
        let began = ContinuousClock.now
        // A person who makes a replica writable does not let applications write there.
        let direct = hosts.indices.filter { host in !plan.events.contains { $0.fault == .writable(host) } }.map { hosts[$0] }
        let outcome = try await stage.withClients(alsoAt: direct) {
            try await stage.waitForWrites()
            let outcome = try await causeFaults()
            try await stage.waitForRecovery()
            return outcome
        }
        try stage.checkOneWriter(after: began, since: firstEpoch)
        try await stage.checkRows()
        let primaries = stage.watch.primaries(since: firstEpoch).map(\.server).joined(separator: " > ")
        return "\(primaries), \(outcome)" + (try await stage.held().map { ", held: \($0.name) \($0.problems)" }.joined())
    }

    private func causeFaults() async throws -> String {
        try await withThrowingTaskGroup(of: Void.self) { group in
            defer { isJudged.store(true, ordering: .relaxed) }
            for (index, event) in plan.events.enumerated() {
                try await wait(for: event.start)
                group.addTask { try await self.carryOut(event) }
                try await eventually("\(event.fault) to begin", pausingUpTo: .milliseconds(10)) {
                    begunFaults.load(ordering: .relaxed) > index
                }
            }
            try await Task.sleep(for: plan.hold)
            let outcome = try await stage.judgeWrites { [hosts, plan] primary in
                plan.promisesWrites(primary: hosts.firstIndex(of: primary) ?? 0)
            }
            site.note(outcome)
            isJudged.store(true, ordering: .relaxed)
            try await group.waitForAll()
            return outcome
        }
    }

    private func wait(for start: SilencePlan.Start) async throws {
        switch start {
        case .after(let milliseconds): try await Task.sleep(for: .milliseconds(milliseconds))
        case .atStep(let step):
            let node = site.node(beside: hosts[plan.leader == 0 && !plan.events[0].fault.failing.isEmpty ? 1 : plan.leader])
            let steps = SilencePlan.steps.drop { $0 != step }
            try? await eventually(step, within: .seconds(6), pausingUpTo: .milliseconds(5)) {
                let primary = try JSONDecoder().decode(
                    ServersReport.Primary.self, from: try await node.get("/v1/primary", withinSeconds: 1).body)
                return steps.contains(primary.step) && (primary.step != "open" || primary.epoch > firstEpoch)
            }
        }
    }

    private func carryOut(_ event: SilencePlan.Event) async throws {
        try await cause(event.fault) {
            site.note("begins: \(event.fault)")
            begunFaults.add(1, ordering: .relaxed)
            if let milliseconds = event.milliseconds {
                try? await Task.sleep(for: .milliseconds(milliseconds))
            } else {
                try await eventually("the judgement", within: .seconds(300)) { isJudged.load(ordering: .relaxed) }
            }
        }
        site.note("has ended: \(event.fault)")
    }

    private func cause(_ fault: SilencePlan.Fault, during body: () async throws -> Void) async throws {
        switch fault {
        case .powerLoss(let host): try await site.withoutPower(at: hosts[host], during: body)
        case .pausedNode(let host): try await pause(site.node(beside: hosts[host]).signal, during: body)
        case .pausedServer(let host): try await pause(site[hosts[host]].signal, during: body)
        case .partition(let host): try await site.with([.partition], at: hosts[host], during: body)
        case .oneWay(let from, let to, let port):
            let drop = NetworkFault.drop(from: site.address(of: hosts[from]), port: port.map { number(of: $0, at: to) })
            try await site.with([drop], at: hosts[to], during: body)
        case .closedPorts(let host, let ports):
            try await site.with(ports.map { .drop(port: number(of: $0, at: host)) }, at: hosts[host], during: body)
        case .flapping(let host, let down, let up):
            try await site.withFlappingLink(at: hosts[host], down: .milliseconds(down), up: .milliseconds(up), during: body)
        case .backupLock(let host): try await site[hosts[host]].withSession(MySQLServer.backupLock, patience: .seconds(2), during: body)
        case .globalReadLock(let host):
            try await site[hosts[host]].withSession(MySQLServer.globalReadLock, patience: .seconds(2), during: body)
        case .writable(let host): try await site.withWritable(hosts[host], during: body)
        case .change(let host, let isDelayed):
            if isDelayed { stage.clients.send(to: hosts[0]) { "INSERT INTO safe.t SELECT \($0), SLEEP(2)" } }
            async let change: Void = stage.requestChange(to: hosts[host])
            try await body()
            try await change
        case .maintenance(let host):
            let subject = host.map { [hosts[$0]] } ?? []
            async let result = site.command(["maintenance", "on"] + subject + ["--for", "10m", "--reason", "test"])
            try await body()
            _ = try await result
            try await eventually("the maintenance to end") { try await site.command(["maintenance", "off"] + subject).status == .code(0) }
        }
    }

    private func pause(_ signal: (Int32) -> Void, during body: () async throws -> Void) async throws {
        signal(SIGSTOP)
        defer { signal(SIGCONT) }
        try await body()
    }

    private func number(of port: SilencePlan.Port, at host: Int) -> Int {
        switch port {
        case .server: site[hosts[host]].port
        case .peer: NodeProcess.portsOfMachine.peer
        case .binlog: NodeProcess.portsOfMachine.mysql
        case .admin: NodeProcess.portsOfMachine.admin
        }
    }
}
