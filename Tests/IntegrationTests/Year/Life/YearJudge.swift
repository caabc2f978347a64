import Foundation
import Synchronization
import TestSupport

/// Judges a site from where its application stands. It reads the servers' rows, and no state of a node but the status.
struct YearJudge {
    /// A pause of this length must have a name.
    static let longPause = Duration.seconds(10)
    /// How long such a pause may then have none. A fault that has just ended leaves no alert, and the clients still have to connect.
    private static let maxNameless = Duration.seconds(6).ifQuiet

    let site: YearSite
    let application: Application

    var commits: CommitJudge { CommitJudge(site: site, clients: application.clients) }

    // MARK: - Each pause has a name

    /// Returns only when the task is cancelled, or with the first pause that has no name although a majority of the nodes runs.
    func watchPauses() async -> Violation? {
        var (named, majoritySince) = (ContinuousClock.now, ContinuousClock.now)
        var last: [String] = []
        while (try? await Task.sleep(for: .seconds(1))) != nil {
            if site.soundNodes.count < 2 { majoritySince = .now }
            guard application.pause > Self.longPause, majoritySince + Self.longPause < .now else {
                (named, last) = (.now, [])
                continue
            }
            let status = try? await printedStatus()
            let causes = causes(in: status)
            // A status takes seconds if a host is silent. So the time counts from the first answer without a name.
            if !causes.isEmpty || !last.isEmpty { named = .now }
            if causes != last { site.journal.add("no commit for \(application.pause.components.seconds) s: \(causes)") }
            last = causes
            if named + Self.maxNameless < .now, application.pause > Self.longPause {
                return Violation(.unnamed, "no commit for \(application.pause.components.seconds) s: \(status?.complaints ?? "no status")")
            }
        }
        return nil
    }

    /// The codes of the alerts that explain a pause.
    func causes(in status: NodeReport?) -> [String] {
        status?.alerts.map(\.code).filter(site.state.withLock { $0.alertsOfPause }.contains) ?? []
    }

    /// What `kingbus-ctl status` prints.
    func printedStatus() async throws -> NodeReport {
        try JSONDecoder().decode(NodeReport.self, from: try await site.shell("kingbus-ctl status --output json", as: .ann).output)
    }

    /// Waits for the alert that names the true cause of some trouble.
    func expectAlert(_ code: String, naming words: String = "") async throws {
        var status: NodeReport?
        do {
            try await eventually(within: Self.longPause + Self.maxNameless) {
                status = try await site.status()
                return status?.alerts.contains { $0.code == code && (words.isEmpty || $0.message.contains(words)) } == true
            }
        } catch { throw Violation(.unnamed, "it is \(code) \(words), and the status is: \(status?.complaints ?? "unknown")") }
    }

    // MARK: - Nothing is lost

    /// What is wrong with the rows at this moment; nil if nothing is. The application must pause. A replica may only be behind, so the caller asks
    /// again for a while.
    ///
    /// - Parameter servers: the primary, and then all that replicate.
    func objection(at servers: [MySQLServer]) async -> Violation? {
        do {
            let primary = servers[0]
            try await finishPrepared(at: primary)
            // The operator repeats only the commits that were reported.
            let read = application.read.filter { !site.excuses.cover($0.value) }
            let executed = try await primary.executedGTIDSet()
            for server in servers { _ = try await site.run("DO WAIT_FOR_EXECUTED_GTID_SET('\(executed)', 1)", on: server) }
            if let violation = try await commits.objection(at: servers) { return violation }
            let vanished = Set(read.keys).subtracting(try await commits.numbers(in: "shop.orders", at: primary))
            if !vanished.isEmpty { return Violation(.vanished, CommitJudge.list(vanished, read.mapValues(\.server))) }
            for server in servers.dropFirst() {
                if let violation = try await compareBeats(server, with: primary, executed) { return violation }
            }
            let wrong = try await site.run(YearShop.wrongRows, on: primary)
            return wrong.isEmpty ? nil : Violation(.different, "the model has other values than \(wrong.prefix(3))")
        } catch { return Violation(.silent, "\(error)") }
    }

    /// - Parameter servers: the primary, and then the other registered ones.
    func objectionToRoles(of servers: [MySQLServer]) async -> Violation? {
        for server in servers {
            guard let isWritable = try? await site.run("SELECT @@read_only", on: server, within: .seconds(10)) == [["0"]] else {
                return Violation(.silent, server.name)
            }
            if isWritable != (server === servers[0]) {
                return Violation(
                    .writable, "\(servers[0].name) is the primary, and \(server.name) is \(isWritable ? "writable" : "read-only")")
            }
        }
        return nil
    }

    /// Commits the XA transactions whose clients have lost their connection, as a transaction manager does.
    private func finishPrepared(at primary: MySQLServer) async throws {
        for row in try await site.run("XA RECOVER", on: primary, within: .seconds(10)) {
            try await site.run("XA COMMIT '\(row[3])'", on: primary, within: .seconds(10))
        }
    }

    /// The event adds rows all the time. So a replica must have its transactions from before, and no row that the primary lacks afterwards.
    private func compareBeats(_ server: MySQLServer, with primary: MySQLServer, _ executed: String) async throws -> Violation? {
        let beats = try await commits.numbers(in: "shop.beats", at: server)
        guard try await site.run("SELECT GTID_SUBSET('\(executed)', @@gtid_executed)", on: server) == [["1"]],
            beats.isSubset(of: try await commits.numbers(in: "shop.beats", at: primary))
        else { return Violation(.different, "\(server.name) and the primary \(primary.name) differ in GTIDs, or in the rows of the event") }
        return nil
    }
}
