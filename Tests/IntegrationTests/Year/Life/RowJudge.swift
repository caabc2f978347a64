import TestSupport

/// Lets one pass of the row comparison follow the other, and checks each alarm by reading the table at the servers.
actor RowJudge {
    private struct Alarm: Hashable {
        var server: String
        var table: String
    }

    private static let pollInterval = Duration.seconds(1.5)
    /// The application goes on writing, so a row counts as different only if it is in each of so many looks.
    private static let looks = 3

    private let site: YearSite
    /// The times at which passes have ended.
    private var ends: Set<Int> = []
    /// The summaries of the alarms that Kingbus has raised.
    private var raised: [Alarm: String] = [:]
    /// For each alarm that could be checked, some of the rows that differ; none for a false alarm.
    private var evidence: [Alarm: [String]] = [:]
    private var alarmsInHistory: [RowHistory.Event] = []
    /// The share that was last set.
    private var share: Int?

    init(site: YearSite) { self.site = site }

    var passes: Int { ends.count }

    var trueAlarms: [String] {
        raised.compactMap { alarm, summary in
            evidence[alarm]?.first.map { "\(alarm.server) \(alarm.table): \(summary); for example \($0.prefix(200))" }
        }
    }

    /// An alarm that has ended before it could be checked counts as false.
    var violations: [Violation] {
        let unconfirmed = raised.filter { evidence[$0.key]?.isEmpty != false }.map { alarm, summary in
            "\(alarm.server) \(alarm.table): \(summary)\(evidence[alarm] == nil ? " (the servers could not be read)" : "")"
        }
        let unseen = alarmsInHistory.filter { event in !raised.keys.contains { $0.server == event.subject } }.map(\.message)
        return (unconfirmed + unseen).map { Violation(.falseAlarm, $0) }
    }

    /// Runs until the task is cancelled. Requests fail during faults, and with a release that does not compare rows.
    func watch() async {
        struct Request: Decodable { var number: Int }
        while (try? await Task.sleep(for: Self.pollInterval)) != nil {
            guard let report = await examineAlarms(), report.enabled else { continue }
            if let wanted = site.plan.rowShare, share == nil { await setShare(wanted) }
            guard report.isIdle else { continue }
            let request: Request? = try? await site.firstAnswer(to: "/v1/rows/pass", method: "POST")
            if let request { site.journal.add("pass \(request.number) of the comparison is requested") }
        }
    }

    /// Call it when the site is healthy for the last time.
    ///
    /// - Throws: `Violation` if no pass ends, and the nodes give no reason for that.
    func finish() async throws {
        var report: RowReport?
        do {
            try await eventually("a whole pass") {
                report = await examineAlarms()
                // At the default share, a pass takes twenty times as long as its statements, which can be minutes on a busy host.
                if passes == 0, share != 100, report?.enabled == true { await setShare(100) }
                return passes > 0 || report.map { $0.obstacle != nil } ?? site.plan.has(.olderRelease)
            }
        } catch { throw Violation(.broken, "\(error): \(String(describing: report))") }
        if passes == 0 { leaveOut("the comparison of rows in \(site.plan.name)", because: report?.obstacle ?? "the nodes are older") }
        alarmsInHistory = (try await site.firstAnswer(to: "/v1/history") as RowHistory).alarms
    }

    private func setShare(_ percent: Int) async {
        struct Setting: Decodable { var share: Int }
        let setting: Setting? = try? await site.firstAnswer(to: "/v1/rows", method: "PUT", body: #"{"share": \#(percent)}"#)
        share = setting?.share ?? share
    }

    /// Checks the present alarms, unless that was done before.
    ///
    /// - Returns: nil if no node reports about rows.
    @discardableResult
    func examineAlarms() async -> RowReport? {
        guard let report: RowReport = try? await site.firstAnswer(to: "/v1/rows") else { return nil }
        if let end = report.servers.compactMap(\.rows.comparedAt).max() { ends.insert(end) }
        for server in report.servers {
            for difference in server.differences {
                let alarm = Alarm(server: server.name, table: difference.table)
                if raised.updateValue(difference.summary, forKey: alarm) == nil { site.journal.add("alarm: \(server.name) \(difference)") }
                guard evidence[alarm] == nil, let rows = try? await differingRows(of: alarm) else { continue }
                if evidence[alarm] == nil { evidence[alarm] = rows }
                site.journal.add("\(rows.count) rows of \(alarm.table) really differ at \(alarm.server): \(rows.prefix(3))")
            }
        }
        return report
    }

    // MARK: - Reading the servers

    /// Compares the server with the primary, or with a replica if it has become the primary.
    private func differingRows(of alarm: Alarm) async throws -> [String] {
        let roles = try await site.roles()
        let (primary, replica) = (roles[0], roles.dropFirst().first { $0.name == alarm.server } ?? roles[1])
        var lasting: Set<String>?
        for _ in 0..<Self.looks {
            let before = try await rows(of: alarm.table, at: primary)
            let wait = "SELECT WAIT_FOR_EXECUTED_GTID_SET('\(try await primary.executedGTIDSet())', 20)"
            guard try await site.run(wait, on: replica) == [["0"]] else { throw CommandFailed(description: "\(replica.name) lags") }
            let (own, after) = (try await rows(of: alarm.table, at: replica), try await rows(of: alarm.table, at: primary))
            let differing = Set(before.keys).union(own.keys).filter { before[$0] == after[$0] && before[$0] != own[$0] }
            lasting = lasting?.intersection(differing) ?? differing
        }
        return (lasting ?? []).sorted()
    }

    /// How often the table has each row. A missing table has one row that says so.
    private func rows(of table: String, at server: MySQLServer) async throws -> [String: Int] {
        do {
            let rows = try await site.run("SET time_zone = '+00:00', NAMES utf8mb4; SELECT * FROM \(table)", on: server)
            return Dictionary(rows.map { ("\($0)", 1) }, uniquingKeysWith: +)
        } catch let error as CommandFailed where error.description.contains(/42S02|42000/) {
            return ["the table is missing": 1]
        }
    }
}
