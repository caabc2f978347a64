import Synchronization
import Foundation
import TestSupport

/// A broken promise.
struct Violation: Error, CustomStringConvertible {
    enum Kind: String, Sendable {
        case lost = "a reported commit is lost"
        case vanished = "a row that was read has vanished"
        case missing = "healthy, but a server lacks a reported commit"
        case different = "healthy, but the rows differ"
        case writable = "healthy, but not exactly one server is writable"
        case noCommit = "healthy, but no commit ends"
        case silent = "healthy, but a server does not answer"
        case unannounced = "healthy before the fault, but writes do not come back without a person"
        case unnamed = "no alert names the cause"
        case stuck = "the hints do not lead back to healthy"
        case refused = "a job cannot be done"
        case untrue = "a command has ended with 0, but its result is wrong"
        case maintenance = "the primary has changed against a maintenance"
        case crash = "a program has ended by itself"
        case broken = "the test cannot go on"
    }

    var kind: Kind
    var evidence: String

    init(_ kind: Kind, _ evidence: String) {
        self.kind = kind
        self.evidence = evidence
    }

    /// Another error becomes a violation of this kind.
    init(_ error: any Error, otherwise kind: Kind) { self = error as? Violation ?? Violation(kind, "\(error)") }

    var description: String { "\(kind.rawValue): \(evidence)" }
}

/// Judges a site from where its application stands. It reads the servers' rows, and no state of a node but the status.
struct YearJudge {
    /// A pause of this length must have a name.
    static let longPause = Duration.seconds(10)
    /// How long such a pause may then have none. A fault that has just ended leaves no alert, and the clients still have to connect.
    private static let maxNameless = Duration.seconds(6).ifQuiet

    let site: YearSite
    let application: Application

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
            let (reported, read) = (application.reported, application.read.filter { !site.excuses.cover($0.value) })
            let executed = try await primary.executedGTIDSet()
            let own = try await state(of: primary)
            for server in servers {
                _ = try await site.run("DO WAIT_FOR_EXECUTED_GTID_SET('\(executed)', 1)", on: server)
                let missing = try await missing(reported, at: server)
                if !missing.isEmpty { return Violation(.missing, "\(server.name) lacks \(list(missing, reported))") }
            }
            let vanished = Set(read.keys).subtracting(try await numbers(in: "shop.orders", at: primary))
            if !vanished.isEmpty { return Violation(.vanished, list(vanished, read)) }
            for server in servers.dropFirst() {
                if let violation = try await compare(server, with: primary, own, executed) { return violation }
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

    /// Looks for reported commits that no server has. It finds none if a server does not answer.
    func loss() async -> Violation? {
        let reported = application.reported
        var lost = Set(reported.keys)
        for server in site.servers { lost.formIntersection((try? await missing(reported, at: server)) ?? []) }
        return lost.isEmpty ? nil : Violation(.lost, "no server has " + list(lost, reported))
    }

    /// The numbers in one ledger of a server.
    func numbers(in ledger: String, at server: MySQLServer) async throws -> Set<Int> {
        do {
            return Set(try await site.run("SELECT id FROM \(ledger)", on: server, within: .seconds(10)).compactMap { Int($0[0]) })
        } catch let error as CommandFailed where error.description.contains("42S02") {
            // The table does not exist.
            return []
        }
    }

    private func missing(_ reported: [Int: Application.Answer], at server: MySQLServer) async throws -> Set<Int> {
        var missing: Set<Int> = []
        for ledger in YearShop.ledgers { missing.formUnion(Set(reported.keys).subtracting(try await numbers(in: ledger, at: server))) }
        return missing
    }

    private func list(_ numbers: Set<Int>, _ answers: [Int: Application.Answer]) -> String {
        let servers = site.servers.filter { server in numbers.contains { answers[$0]?.port == server.port } }.map(\.name)
        return "\(numbers.count) orders of \(servers.joined(separator: " and ")), first \(numbers.sorted().prefix(4))"
    }

    /// Commits the XA transactions whose clients have lost their connection, as a transaction manager does.
    private func finishPrepared(at primary: MySQLServer) async throws {
        for row in try await site.run("XA RECOVER", on: primary, within: .seconds(10)) {
            try await site.run("XA COMMIT '\(row[3])'", on: primary, within: .seconds(10))
        }
    }

    private func compare(_ server: MySQLServer, with primary: MySQLServer, _ own: [[String]], _ executed: String) async throws -> Violation?
    {
        // The event adds rows all the time. So a replica must have its transactions from before, and no row that the primary lacks afterwards.
        let beats = try await numbers(in: "shop.beats", at: server)
        guard try await site.run("SELECT GTID_SUBSET('\(executed)', @@gtid_executed)", on: server) == [["1"]],
            beats.isSubset(of: try await numbers(in: "shop.beats", at: primary))
        else { return Violation(.different, "\(server.name) and the primary \(primary.name) differ in GTIDs, or in the rows of the event") }
        let tables = Set(Set(try await state(of: server)).symmetricDifference(own).map { $0.count == 2 ? $0[0] : "XA transactions" })
        return tables.isEmpty ? nil : Violation(.different, "\(server.name) and the primary \(primary.name) differ in \(tables.sorted())")
    }

    /// A digest of each table, and the prepared XA transactions. CHECKSUM TABLE would also see how a JSON value is stored.
    private func state(of server: MySQLServer) async throws -> [[String]] {
        let present = try await site.run(
            "SELECT CONCAT(table_schema, '.', table_name), MAX(column_name = 'note') FROM information_schema.columns "
                + "WHERE table_schema IN ('shop', 'diary', 'crm') GROUP BY 1", on: server)
        // An accident drops tables, or the column `note`.
        let digests = present.compactMap { row in
            YearShop.tables[row[0]].map { columns in
                let columns = row[1] == "1" ? columns : columns.replacing("HEX(note)", with: "0")
                return "SELECT '\(row[0])', CONCAT(COUNT(*), ' ', IFNULL(SUM(CRC32(CONCAT_WS(' ', \(columns)))), 0)) FROM \(row[0])"
            }
        }
        return try await site.run((digests + ["XA RECOVER"]).joined(separator: "; "), on: server, within: .seconds(10))
    }
}
