import Bypass
import LogFormat
import MySQLClient

/// One run of `kingbus-ctl bypass` without `--force` and without any node, with the product's ``BypassPlan``. It takes the steps of `BypassRun` one by
/// one, so that anything can happen in between.
final class SimulatedBypass {
    private let servers: [SimulatedServer]
    private let session: Int
    private let until: UInt64
    private let sabotage: FailoverSabotage?
    private var steps: [() throws -> Void] = []
    private(set) var outcome: String?

    init(at servers: [SimulatedServer], session: Int, until: UInt64, _ sabotage: FailoverSabotage?) {
        (self.servers, self.session, self.until, self.sabotage) = (servers, session, until, sabotage)
        steps = [{ [unowned self] in try plan() }]
    }

    /// Takes the next step, and sets ``outcome`` after the last one.
    func advance() {
        do { try steps.removeFirst()() } catch { return end("is refused: \((error as? BypassRefusal)?.message ?? "")") }
        if steps.isEmpty { end("has begun") }
    }

    func end(_ outcome: String) {
        (self.outcome, steps) = (outcome, [])
        for server in servers where server.lockHolder == session { server.lockHolder = nil }
    }

    private func plan() throws {
        let found = servers.map { server in
            BypassPlan.Server(
                name: server.name, isCandidate: true,
                facts: server.isRunning ? .success(server.facts) : .failure(ClientError(.unreachable, at: server.name, "it is down")))
        }
        let plan = try BypassPlan(found, known: BypassPlan.Knowledge(), isForced: false)
        guard let primary = servers.first(where: { $0.name == plan.primary }) else { return }
        steps.append { [unowned self] in
            let facts = try lock(primary)
            try plan.check(primary: facts)
            mark(plan, at: primary, facts, plan.record(id: UInt64(session), at: facts, seconds: until))
            if sabotage == .bypassReleasesPrimary { primary.lockHolder = nil }
        }
    }

    private func mark(_ plan: BypassPlan, at primary: SimulatedServer, _ facts: ObservedServer, _ record: BypassRecord) {
        for candidate in servers where candidate !== primary {
            steps.append { [unowned self] in
                let found = try lock(candidate)
                if sabotage != .bypassSkipsCheck { try plan.check(candidate: candidate.name, found, against: facts) }
            }
            steps.append { [unowned self] in
                try requireLock(at: candidate)
                if sabotage != .bypassSkipsReplicas { candidate.mark = BypassMark(record) }
                candidate.lockHolder = nil
            }
        }
        steps.append { [unowned self] in
            if sabotage == .bypassReleasesPrimary { _ = try lock(primary) }
            try requireLock(at: primary)
            if sabotage != .bypassSkipsPrimary { primary.mark = BypassMark(record) }
        }
        steps.append { [unowned self] in
            try requireLock(at: primary)
            primary.bypass()
        }
    }

    private func lock(_ server: SimulatedServer) throws -> ObservedServer {
        if server.isRunning { server.lockHolder = session }
        try requireLock(at: server)
        return server.facts
    }

    private func requireLock(at server: SimulatedServer) throws {
        guard server.isRunning, server.lockHolder == session else {
            throw BypassRefusal(.unreachable, "its session at \(server.name) has ended", hint: "")
        }
    }
}
