import TestSupport
import Testing

/// Judges a site from where its application stands. It adds the promises of the status to that of the ``CommitJudge``.
struct Judge {
    /// The application. One client is enough to see a pause, and a stall fills no server with its connections.
    let clients: WritingClients
    private let site: Site

    init(of site: Site) {
        self.site = site
        let writer = Writer(
            target: .primary, user: "app", timeout: .seconds(5), pause: .milliseconds(100), expects: { _ in true },
            transaction: { "INSERT INTO safe.t VALUES (\($0), 0)" })
        clients = WritingClients(of: site, [writer])
    }

    /// Each reported commit is at every server, and all have equal rows.
    func expectNothingLost() async throws {
        // The primary gets a replica's own GTIDs a moment later.
        try await eventually("equal GTID sets") {
            var sets: Set<String> = []
            for server in site.servers { sets.insert(try await server.executedGTIDSet()) }
            return sets.count == 1
        }
        try await site.expectAll(clients)
    }

    /// Waits for a commit that begins after this call.
    func expectCommit() async throws {
        do { try await clients.nextCommit(after: .now) } catch {
            throw CommandFailed(description: "\(error); \((try? await alerts()) ?? []); \(site.cluster.logs)")
        }
    }

    private func alerts() async throws -> [NodeReport.Alert] { try await #require(site.cluster.running.first).report().alerts }

    /// Waits for an alert whose message has these words.
    @discardableResult
    func alert(_ code: String, naming words: String = "") async throws -> NodeReport.Alert {
        func isWanted(_ alert: NodeReport.Alert) -> Bool { alert.code == code && (words.isEmpty || alert.message.contains(words)) }
        return try #require(try await site.waitFor("the alert \(code)", alerts) { $0.contains(where: isWanted) }.first(where: isWanted))
    }

    /// Each pause has a name: an alert names its cause, and the command in its hint ends it.
    func endPause(by code: String, naming cause: String) async throws {
        try await follow(try await alert(code, naming: cause))
        try await expectCommit()
    }

    /// Runs the first command of a hint in a shell, as it is printed. The prompts of `bypass` and `upstream skip` are confirmed.
    func follow(_ alert: NodeReport.Alert) async throws {
        let command = try #require(alert.hint.firstMatch(of: /[Rr]un kingbus-ctl (.+?)\.(?: |$)/), "\(alert)").1
        let admin = site.cluster.running.map(\.adminURL).joined(separator: ",")
        let line = "\"$0\" \(command) --admin \(admin)" + (command == "bypass" || command.hasPrefix("upstream skip") ? " --yes" : "")
        try await Command.succeed("/bin/sh", ["-c", line, try Repository.program("kingbus-ctl")])
    }

    /// Waits until every running node prints `healthy`.
    func waitUntilHealthy() async throws {
        try await site.waitFor("a healthy status", site.cluster.reports) { $0.allSatisfy(\.alerts.isEmpty) }
    }

    /// `healthy` is true: commits go on after a fault that comes as soon as it is printed.
    func whenHealthy(_ fault: () async throws -> Void) async throws {
        try await waitUntilHealthy()
        try await fault()
        try await expectCommit()
    }
}
