import Foundation
import Glibc
import TestSupport

/// The cases of one seed, which one command repairs while the application writes. The seed gives the SQL, but not the timing.
struct LiveBatch {
    static let caseCount = 25

    private enum Fault { case none, kill, failover }

    private let tested: TestedServer
    private let fault: Fault
    private let database: String
    private let partRows: String?
    private let folder: TemporaryFolder
    private var random: SeededGenerator
    private var histories: [LiveHistory] = []
    /// The application's transactions that are yet to run during the repair.
    private var queue: ArraySlice<(test: Int, transaction: LiveCase.Transaction)> = []
    /// For a failover: the primary and its replica. A server is killed when it is removed.
    private var servers: [ScriptedServer] = []
    /// Of the primary.
    private var port: Int
    /// How often flashback was started, and ``progress()`` before the last time.
    private var runs = 0
    private var firstProgress = 0
    private(set) var tally = LiveTally()

    init(seed: UInt64, on server: ScriptedServer) throws {
        (tested, port, database) = (server.tested, server.port, "live\(seed)")
        fault = seed % 6 == 0 ? .failover : seed % 3 == 1 ? .kill : .none
        folder = try TemporaryFolder("repair")
        random = SeededGenerator(seed: seed, on: server.tested)
        partRows = fault == .none ? random.pick([nil, "all", "3", "7", "20", "60"]) : random.pick(["1", "2", "5"])
        for number in 1...Self.caseCount {
            histories.append(LiveHistory(LiveCase("\(database).t\(number)", seed: random.next(), on: tested, isRerun: fault != .none)))
        }
    }

    var drop: String { "DROP DATABASE IF EXISTS \(database)" }

    /// - Throws: `WrongResult` with the SQL of the cases that have failed.
    mutating func run() async throws {
        if fault == .failover { try await startServers() }
        try await prepare()
        var process = try await start()
        try await write(queue.count / 6, beside: process)
        if fault != .none {
            try await wait(for: process, parts: 0)
            try await write(queue.count / 3, beside: process)
            try await wait(for: process, parts: 1 + random.below(30))
            if fault == .kill { try await kill(process) } else { try await failOver(process) }
            process = try await start()
        }
        try await wait(for: process, parts: 0)
        try await write(queue.count, beside: process)
        try await process.exit(within: .seconds(300))
        // A single transaction cannot give way in a deadlock.
        if partRows == "all", errors.contains("lock wait timeout: ") { process = try await start() }
        let models = try await check(process)
        tally.cases += models.count
        tally.repaired += models.map(\.repaired.count).reduce(0, +)
        tally.listed += models.map(\.listed.count).reduce(0, +)
        guard fault != .none else { return }
        let again = try await check(try await start())
        guard zip(again, models).allSatisfy({ $0.listed.isSubset(of: $1.listed) }) else {
            throw WrongResult(description: "a rerun lists rows that were repaired:\n\(folder.text("conflicts\(runs)"))")
        }
    }

    // MARK: - The application

    @discardableResult
    private func query(_ sql: String, at other: Int? = nil) async throws -> String {
        try await MySQLServer.run(sql, at: other ?? port, within: .seconds(300)).first?.first ?? ""
    }

    /// The transactions of all cases, mixed, so that the repair comes to each case several times.
    private mutating func mixed(_ lists: [[LiveCase.Transaction]]) -> [(test: Int, transaction: LiveCase.Transaction)] {
        var rest = lists
        let turns = lists.indices.flatMap { Array(repeating: $0, count: lists[$0].count) }.shuffled(using: &random)
        return turns.map { (test: $0, transaction: rest[$0].removeFirst()) }
    }

    private mutating func prepare() async throws {
        let setup = ["SET @application = 1", "CREATE DATABASE \(database)", "USE \(database)"] + histories.flatMap(\.test.setup)
        try await query((setup + ["FLUSH BINARY LOGS"]).joined(separator: ";\n"))
        // Nobody else writes, and the server has only GTIDs of its own.
        let number = "SUBSTRING_INDEX(SUBSTRING_INDEX(@@GLOBAL.gtid_executed, ':', -1), '-', -1)"
        let (lastGTID, port) = (tested.isMySQL ? "SELECT CONCAT(@@server_uuid, ':', \(number))" : "SELECT @@last_gtid", port)
        for (test, transaction) in mixed(histories.map(\.test.before)) {
            try await histories[test].run(transaction, at: port, lastGTID: lastGTID)
        }
        try await look(lastGTID: lastGTID)
        queue = mixed(histories.map(\.test.during))[...]
    }

    private mutating func look(lastGTID: String?) async throws {
        let (nothing, port) = (LiveCase.Transaction(isAccident: false, statements: []), port)
        for test in histories.indices { try await histories[test].run(nothing, at: port, lastGTID: lastGTID) }
    }

    private mutating func write(_ count: Int, beside process: ChildProcess) async throws {
        let (port, due) = (port, queue.prefix(count))
        queue = queue.dropFirst(count)
        for (test, transaction) in due {
            try await histories[test].run(transaction, at: port, lastGTID: nil)
            if process.isRunning { tally.concurrentWrites += 1 }
        }
    }

    // MARK: - Flashback

    private var errors: String { folder.text("errors\(runs)") }

    /// Grows when a repair begins to write, and with each of its parts.
    private func progress() async -> Int {
        (try? await query("SELECT COUNT(*) + SUM(undone) FROM kingbus_flashback.progress")).flatMap { Int($0) } ?? 0
    }

    private mutating func start() async throws -> ChildProcess {
        runs += 1
        firstProgress = await progress()
        let gtids = Set(histories.flatMap(\.changes).compactMap(\.gtid)).sorted().joined(separator: ",")
        let arguments = [
            "--repair", "mysql://root@127.0.0.1:\(port)", "--gtid", gtids, "--yes", "--conflicts", folder.path("conflicts\(runs)"),
        ]
        return try ChildProcess(
            Repository.program("flashback"), arguments + (partRows.map { ["--part-rows", $0] } ?? []),
            environment: ["MYSQL_PWD": "", "HOME": "/nonexistent"], standardError: folder.path("errors\(runs)"))
    }

    private func wait(for process: ChildProcess, parts: Int) async throws {
        try await eventually("flashback to commit \(parts) parts, or to end", pausingUpTo: .milliseconds(10)) {
            await progress() > firstProgress + parts || !process.isRunning
        }
    }

    private func unexpected(_ status: ExitStatus) -> WrongResult {
        WrongResult(
            description: "run \(runs) of flashback (fault: \(fault), parts: \(partRows ?? "default")) ended with \(status): \(errors)")
    }

    private mutating func check(_ process: ChildProcess) async throws -> [LiveModel] {
        let status = try await process.exit(within: .seconds(300))
        let conflicts = try folder.text("conflicts\(runs)").split(separator: "\n").map {
            try JSONDecoder().decode(LiveConflict.self, from: Data($0.utf8))
        }
        guard status == .code(conflicts.isEmpty ? 0 : 5) else { throw unexpected(status) }
        try await look(lastGTID: nil)
        var (models, failures): ([LiveModel], [String]) = ([], [])
        for history in histories {
            do { models.append(try LiveModel(checking: history, conflicts)) } catch { failures.append("\(error)") }
        }
        guard !failures.isEmpty else { return models }
        let head = "\(failures.count) cases are wrong after run \(runs) (fault: \(fault), parts: \(partRows ?? "default"))"
        throw WrongResult(
            description: (["\(head); a row is \(LiveRow.Column.allCases.map { "\($0)" })"] + failures.prefix(3)).joined(separator: "\n\n"))
    }

    // MARK: - Faults

    /// Whether flashback has ended as a fault ends it; false if it had finished before.
    private func wasEnded(_ process: ChildProcess, with expected: ExitStatus) async throws -> Bool {
        let status = try await process.exit(within: .seconds(300))
        guard [expected, .code(0), .code(5)].contains(status) else { throw unexpected(status) }
        return status == expected
    }

    private mutating func kill(_ process: ChildProcess) async throws {
        await process.kill()
        if try await wasEnded(process, with: .signal(SIGKILL)) { tally.kills += 1 }
        let sessions = "SELECT COUNT(*) FROM information_schema.PROCESSLIST WHERE USER = 'root' AND ID <> CONNECTION_ID()"
        try await eventually("the sessions of flashback to end") { try await query(sessions) == "0" }
    }

    private func spelled(_ sql: String) -> String { (tested.release ?? .v57).spelling(of: sql) }

    private mutating func startServers() async throws {
        for _ in 1...2 { servers.append(try await tested.start(options: tested.isMySQL ? [] : ["--log-slave-updates"])) }
        port = servers[0].port
        let position = tested.isMySQL ? "SOURCE_AUTO_POSITION = 1" : "SOURCE_USE_GTID = slave_pos"
        let source = "SOURCE_HOST = '127.0.0.1', SOURCE_PORT = \(port), SOURCE_USER = 'root', \(position)"
        try await query(spelled("CHANGE REPLICATION SOURCE TO \(source); START REPLICA "), at: servers[1].port)
    }

    /// Promotes the replica when it has all that the application has seen. The parts that flashback commits afterwards are lost.
    private mutating func failOver(_ process: ChildProcess) async throws {
        let replica = servers[1].port
        process.signal(SIGSTOP)
        let position = try await query(tested.isMySQL ? "SELECT @@GLOBAL.gtid_executed" : "SELECT @@gtid_binlog_pos")
        let function = tested.isMySQL ? "WAIT_FOR_EXECUTED_GTID_SET" : "MASTER_GTID_WAIT"
        guard try await query("SELECT \(function)('\(position)', 120)", at: replica) == "0" else {
            let status = try await MySQLServer.run(spelled("SHOW REPLICA STATUS"), at: replica)
            throw WrongResult(description: "the replica has not applied \(position): \(status)")
        }
        try await query(spelled("STOP REPLICA ; RESET REPLICA ALL"), at: replica)
        let parts = await progress() - firstProgress
        process.signal(SIGCONT)
        try await wait(for: process, parts: parts)
        servers.removeFirst()
        port = replica
        if try await wasEnded(process, with: .code(69)) { tally.failovers += 1 }
    }
}
