import BinlogInput
import ClusterAPI
import ClusterSetup
import Common
import DataRecovery
import MySQLClient
import MySQLWire
import Terminal
import TestSupport
import Undo

@testable import Job

/// A job with the addresses of its site. It runs as with `--yes`, and prints nothing.
struct JobCommand: Codable {
    var job: String
    /// Of all accounts.
    var password: String
    /// The admin address of a node; empty if the job needs none.
    var admin: String
    /// The URLs of servers, and then a GTID or a set of them.
    var arguments: [String]

    private static let dialogue = Dialogue(
        tool: "test", logLevel: .error, isConfirmed: true,
        streams: Dialogue.Streams(output: { _ in }, error: { _ in }, readLine: { nil }, hasTerminal: { false }))

    private var secret: SecretBytes { SecretBytes(password.utf8) }

    /// - Throws: unless the job reports success.
    func run() async throws {
        let folder = try TemporaryFolder()
        let passwordFile = try folder.writePrivate(password, to: "password")
        if admin.isEmpty { return try await onThread { try undo(in: folder, passwordFile: passwordFile) } }
        try await AdminClient.with([admin], tool: "test", logLevel: .error) { client async throws(ToolError) in
            do { try await run(client, passwordFile: passwordFile) } catch { throw error as? ToolError ?? ToolError(.failure, "\(error)") }
        }
    }

    private func run(_ client: AdminClient, passwordFile: String) async throws {
        let (dialogue, url) = (Self.dialogue, try MySQLURL(parsing: arguments[0]))
        let addition = ServerAddition(name: "db2", url: arguments[0], password: password)
        func session() throws -> MySQLSession { MySQLSession(try MySQLConnection(to: url, password: secret)) }
        switch job {
        case "apply":
            let text = """
                cluster: shop
                nodes: [\(admin)]
                retain-bytes: 1GiB
                password-file: password
                failover: auto
                servers:
                  db1: \(arguments[0])
                  db2: \(arguments[1])
                """
            let file = try ClusterFile(parsing: text, path: passwordFile) { _ throws(ToolError) in throw ToolError(.usage, "no archive") }
            try await ClusterSetup.ApplyJob(file, client, prunes: false, dialogue: dialogue).run(in: dialogue)
        case "servers-add": try await AddServerJob(addition, client, dialogue: dialogue).run(in: dialogue)
        case "clone":
            try await CloneJob(addition, logins: [.init(url: url, password: secret)], client, dialogue: dialogue).run(in: dialogue)
        case "leave": try await LeaveJob(client, replicaUser: nil) { password }.run(in: dialogue)
        case "attach": try await AttachJob(session().connection, client, user: "kingbus", dialogue: dialogue) { password }.run(in: dialogue)
        case "pitr":
            let request = PitrRequest(
                time: nil, until: nil, timeZone: nil, before: try GTID(parsing: arguments[1]), skip: [],
                databases: [], acceptedErrant: [], workers: 2, isWithoutSync: true)
            try await PitrJob(request, on: session(), from: LogSource(cluster: client), in: dialogue) { ("repl", password) }.run(
                in: dialogue)
        case "pitr-abort": try await PitrAbortJob(on: session(), in: dialogue).run(in: dialogue)
        case "restore":
            let logins = try arguments.map { try Credentials(for: MySQLURL(parsing: $0), passwordFile: passwordFile) }
            let unused = PrivateServerSettings(
                mysqld: "", options: [], timeZone: nil, tempDir: "", workers: 1, databases: [])
            let request = RestoreRequest(
                tables: [TableName(database: "shop", table: "")], backup: nil, dump: nil, keep: false, before: nil, time: nil, zone: .utc,
                server: unused, dialogue: dialogue
            ) { ("repl", password) }
            try await request.run(LogSource(cluster: client), into: logins[1], spare: logins[0])
        default: throw ToolError(.usage, "there is no job \(job)")
        }
    }

    private func undo(in folder: TemporaryFolder, passwordFile: String) throws {
        let modes: [String: UndoMode] = [
            "flashback-apply": .apply, "flashback-repair": .repair, "flashback-rewind": .rewind(.lastTransactions),
        ]
        guard let mode = modes[job] else { throw ToolError(.usage, "there is no job \(job)") }
        var engine = UndoEngine(mode)
        engine.transactions.included = try GTIDSet(parsing: arguments[1])
        (engine.passwordFile, engine.temporaryFolder) = (passwordFile, folder.path)
        var undo = UndoJob(engine, inputs: [arguments[0]], dialogue: Self.dialogue)
        undo.target = TargetSettings(url: arguments[0])
        undo.target?.isLogged = !mode.isRewind
        (undo.repairSettings.partRows, undo.repairSettings.conflictsPath) = (3, folder.path("conflicts"))
        let outcome = try undo.run()
        guard outcome == .done else { throw ToolError(.failure, "the outcome is \(outcome)") }
    }
}
