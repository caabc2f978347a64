import Synchronization
import TestSupport

/// A site with HAProxy and its clients, and the rules that must hold there. It serves one plan after the other.
///
/// A broken rule is thrown as `CommandFailed`.
final class SilenceStage: Sendable {
    /// How long writes may stay away after the faults have had their time.
    private static let writeDeadline = Duration.seconds(30)
    /// An alert excuses missing writes only after this time. Each failover raises alerts for a moment.
    private static let excuseTime = Duration.seconds(6)

    let site: Site
    let balancer: HAProxy
    let watch: PrimaryWatch
    let clients: WritingClients
    /// The server at which a reader has first seen each row.
    private let seen = Mutex<[Int: String]>([:])

    init() async throws {
        site = try await Site.onHosts()
        balancer = try await HAProxy.start(for: site)
        watch = try await PrimaryWatch(site)
        clients = WritingClients(of: site, [site.slowWriter(.balancer(balancer.primaryPort), timeout: .seconds(10))])
    }

    /// Lets clients write and read through HAProxy while `body` runs.
    ///
    /// - Parameter servers: each gets a client that writes there all the time, and so finds a server that is writable by mistake.
    func withClients(alsoAt servers: [String], during body: () async throws -> String) async throws -> String {
        let balanced = site.slowWriter(.balancer(balancer.primaryPort))
        let writers = [balanced, balanced] + servers.map { site.slowWriter(.server($0), pause: .milliseconds(300), timeout: .seconds(2)) }
        return try await withThrowingTaskGroup(of: Void.self) { group in
            for port in [balancer.primaryPort, balancer.replicasPort] { group.addTask { await self.read(through: port) } }
            defer { group.cancelAll() }
            return try await clients.write(with: writers, during: body)
        }
    }

    private func read(through port: Int) async {
        while !Task.isCancelled {
            let sql = "SELECT id FROM safe.t ORDER BY id DESC LIMIT 30"
            if let answer = try? await site.query(sql, through: port, as: "app", within: .seconds(2)) {
                seen.withLock { $0.merge(answer.rows.compactMap { Int($0[0]) }.map { ($0, answer.server) }) { first, _ in first } }
            }
            try? await Task.sleep(for: .milliseconds(200))
        }
    }

    // MARK: - During the faults

    /// Runs `failover --to`. If it exits with 0, that server must have been the primary while it ran.
    func requestChange(to name: String) async throws {
        let epoch = watch.epoch
        guard try await site.command(["failover", "--to", name, "--timeout", "15s"]).status == .code(0) else { return }
        try await eventually("\(name) to have been the primary, as failover --to has exited with 0", within: .seconds(2)) {
            watch.primaries(since: epoch).contains { $0.server == name }
        }
    }

    private func hasWritten(after time: ContinuousClock.Instant) -> Bool {
        clients.commits(after: time).contains(where: \.isThroughBalancer)
    }

    func waitForWrites() async throws {
        let now = ContinuousClock.now
        try await eventually("a commit through HAProxy, without a fault", within: Self.writeDeadline) { hasWritten(after: now) }
    }

    /// Waits until a client of HAProxy commits, or an alert names the cause why none does.
    ///
    /// - Parameter isPromised: whether writes must come back if this server is the last primary. No alert excuses them then.
    /// - Returns: which of the two it was.
    func judgeWrites(isPromised: (String) -> Bool) async throws -> String {
        let began = ContinuousClock.now
        var causes: [String] = []
        do {
            try await eventually("writes, or an alert that excuses them", within: Self.writeDeadline) {
                if hasWritten(after: began) { return true }
                guard .now > began + Self.excuseTime, let primary = watch.primaries(since: 0).last, !isPromised(primary.server) else {
                    return false
                }
                causes = await status()?.alerts.map(\.code).filter(Self.explainsOutage) ?? []
                return !causes.isEmpty
            }
        } catch { throw CommandFailed(description: "\(error); the status is: \(await status()?.complaints ?? "unknown")") }
        return causes.isEmpty ? "writes after \(began.duration(to: .now).components.seconds) s more" : "no writes: \(causes)"
    }

    private static func explainsOutage(_ code: String) -> Bool {
        code.hasPrefix("primary_") || code.hasPrefix("upstream_") || ["no_leader", "no_primary", "failover_paused"].contains(code)
    }

    /// The leader's status, or that of another node if none leads. A node that is cut off always has an alert, which explains nothing.
    private func status() async -> NodeReport? {
        var reports: [NodeReport] = []
        for node in site.cluster.running {
            guard let report = try? await node.report(withinSeconds: 1) else { continue }
            if report.leader == node.name { return report }
            reports.append(report)
        }
        return reports.first
    }

    // MARK: - After the faults

    func held() async throws -> [ServersReport.Server] { try await site.report().servers.filter { $0.standing == "held" } }

    /// Waits until all nodes are healthy or have an alert for a held server, and clients write.
    func waitForRecovery() async throws {
        var complaints: [String] = []
        do {
            try await eventually("health, or a held server", within: .seconds(60)) {
                let reports = try await site.cluster.reports()
                complaints = reports.map(\.complaints)
                if reports.allSatisfy(\.isHealthy) { return true }
                guard reports.allSatisfy({ $0.alerts.contains { $0.code == "server_held" } }) else { return false }
                return try await site.report().servers.allSatisfy { ["member", "held"].contains($0.standing) }
            }
        } catch { throw CommandFailed(description: "\(error); the nodes report: \(complaints)") }
        try await waitForWrites()
    }

    /// A commit at one server that was sent after another server had reported one needs a change of the primary in between.
    ///
    /// - Parameter epoch: that of the primary at `time`.
    func checkOneWriter(after time: ContinuousClock.Instant, since epoch: UInt64) throws {
        var turns: [WritingClients.Commit] = []
        for commit in clients.commits(after: time) where turns.last.map({ $0.server != commit.server && $0.reported < commit.sent }) ?? true
        {
            turns.append(commit)
        }
        var primaries = watch.primaries(since: epoch).map(\.server)[...]
        for turn in turns {
            primaries = primaries.drop { $0 != turn.server }
            guard primaries.isEmpty else { continue }
            let order = turns.prefix(10).map { "\($0.server) after \(($0.reported - time).milliseconds) ms" }
            throw CommandFailed(description: "a server has reported a commit while it was not the primary: \(order)")
        }
    }

    /// All servers that are not held must have equal rows, and among them each row that was reported or read.
    func checkRows() async throws {
        let held = try await held().map(\.name)
        let servers = site.servers.filter { !held.contains($0.name) }
        // A transaction whose client has given up can still end.
        try await eventually("equal rows and GTIDs at \(servers.map(\.name))", within: .seconds(30)) {
            var states: Set<[[String]]> = []
            for server in servers { states.insert(try await server.query("SELECT @@gtid_executed; CHECKSUM TABLE safe.t")) }
            return states.count == 1
        }
        let rows = Set(try await servers[0].query("SELECT id FROM safe.t").compactMap { Int($0[0]) })
        for (origins, rule) in [
            (clients.reported, "reported commits are lost"), (seen.withLock { $0 }, "rows that were read have vanished"),
        ] {
            let missing = origins.filter { !rows.contains($0.key) }
            guard missing.isEmpty else { throw CommandFailed(description: "\(rule): \(missing)") }
        }
        guard seen.withLock({ !$0.isEmpty }) else { throw CommandFailed(description: "no reader has seen a row") }
    }
}
