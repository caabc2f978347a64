import Foundation
import TestSupport
import Testing

/// A site of a given size, which counts what each job costs.
struct MeteredSite {
    struct Cost {
        /// Read by the command, the nodes and the servers.
        var bytes = 0
        /// At the servers, without those of the watching.
        var statements = 0
        /// The most that the command, or one node, had open.
        var files = 0
    }

    /// Only the numbers matter, so the servers keep all data in memory, and make no file for each table.
    private static let options = MySQLServer.quickOptions.dropFirst() + ["--innodb-file-per-table=OFF"]

    let site: ShortWay
    private(set) var costs: [(job: String, cost: Cost)] = []
    private let startedAt: ContinuousClock.Instant
    /// Statements a second.
    private var watching = 0.0

    /// - Parameter megabytes: of the current binlog file, and so of the log, with a segment for each. The database has half as many.
    init(tables: Int, megabytes: Int) async throws {
        site = try await ShortWay(in: try TemporaryFolder("size"), options: Array(Self.options))
        let statements =
            [
                "CREATE TABLE items (id INT PRIMARY KEY, price INT)", "INSERT INTO items VALUES (1, 10), (2, 20)",
                "CREATE TABLE large (id INT PRIMARY KEY, filler MEDIUMBLOB)",
            ] + (0..<tables).map { "CREATE TABLE other\($0) (id INT PRIMARY KEY, n INT)" }
            + (0..<megabytes * 3).map { "INSERT INTO large VALUES (\($0), REPEAT('x', 250000))" }
            + (0..<megabytes).map { "DELETE FROM large WHERE id = \($0)" }
        for start in stride(from: 0, to: statements.count, by: 500) {
            try await site.servers[0].execute((["USE safe"] + statements[start...].prefix(500)).joined(separator: "; "))
            try await site.servers[1].waitToApply(try await site.servers[0].executedGTIDSet())
        }
        try await site.startNodes(more: "segment-size: 1MiB\n")
        startedAt = .now
    }

    func url(_ index: Int, user: String = "root") -> String { "mysql://\(user)@127.0.0.1:\(site.servers[index].port)" }

    /// Counts the statements of an idle cluster, as a job of its own and for all later ones.
    mutating func measureWatching() async throws {
        // A minute after its start, each node reads its whole log. That must not count for a job.
        var last = (bytes: 0, at: startedAt + .seconds(60))
        try await eventually("the nodes to check their logs", within: .seconds(300)) { [site] in
            let bytes = site.nodes.map(\.readBytes).reduce(0, +)
            if bytes > last.bytes + 2_000_000 { last = (bytes, max(last.at, .now)) }
            return last.at + .seconds(3) < .now
        }
        let seconds = 10
        try await run("watching", "sleep \(seconds)")
        watching = Double(costs.last?.cost.statements ?? 0) / Double(seconds)
    }

    /// Runs a command that must succeed, in the operator's shell.
    ///
    /// - Parameters:
    ///   - other: a server that is not registered, and at which the command works.
    ///   - settles: whether the job lasts until the cluster is healthy.
    mutating func run(_ job: String, _ line: String, at other: MySQLServer? = nil, settles: Bool = true) async throws {
        let (folder, servers) = (site.folder, site.servers + [other].compactMap(\.self))
        let (before, began) = (try await totals(servers), ContinuousClock.now)
        let environment = [
            "XDG_CONFIG_HOME": folder.path("ann"), "KINGBUS_CLUSTER": "shop", "MYSQL_PWD": nil,
            "PATH": "\(try Repository.folder(of: "kingbus-ctl")):/usr/bin:/bin",
        ]
        // The shell's count includes the children for which it has waited.
        let shell = try ChildProcess(
            "/bin/sh", ["-c", "cd \(folder.path) && \(line) >job.log 2>&1 && cat /proc/$$/io >job.io"], environment: environment,
            standardError: folder.path("shell.log"))
        var cost = Cost()
        try await eventually(line, within: .seconds(1200), pausingUpTo: .milliseconds(20)) {
            let processes = ProcessCounts(pid: shell.pid).children + site.nodes
            cost.files = processes.map(\.openFiles).reduce(cost.files, max)
            // A server ends after a copy.
            for server in servers where line.contains("--clone") && !server.isRunning { try await server.start() }
            return !shell.isRunning
        }
        try #require(shell.exitStatus == .code(0), "\(line): \(folder.text("job.log"))")
        if settles { try await site.waitUntilHealthy() }
        cost.bytes = ProcessCounts.number(after: "rchar:", in: folder.path("job.io"))
        for (pid, total) in try await totals(servers) {
            cost.bytes += total.bytes - (before[pid]?.bytes ?? 0)
            cost.statements += total.statements - (before[pid]?.statements ?? 0)
        }
        cost.statements = max(0, cost.statements - Int(watching * (began.duration(to: .now) / .seconds(1))))
        print("\(job): \(cost)")
        costs.append((job, cost))
    }

    private func totals(_ servers: [MySQLServer]) async throws -> [Int32: Cost] {
        var totals: [Int32: Cost] = [:]
        for node in site.nodes { totals[node.pid] = Cost(bytes: node.readBytes) }
        for server in servers {
            let (pid, questions) = (try #require(server.pid), try await server.query("SHOW GLOBAL STATUS LIKE 'Questions'"))
            totals[pid] = Cost(bytes: ProcessCounts(pid: pid).readBytes, statements: try #require(Int(questions[0][1])))
        }
        return totals
    }
}
