import BinlogInput
import ClusterAPI
import Common
import FoundationEssentials
import Glibc
import Job
import MySQLClient
import MySQLWire
import Terminal

/// What the user wants from `restore`.
package struct RestoreRequest {
    /// A name with an empty table stands for a database. Without names, all tables are selected.
    let tables: [TableName]
    /// A path, or `-` for stdin; nil if no backup is read.
    let backup: String?
    /// The file that gets the tables as SQL.
    let dump: String?
    /// Whether the private server runs on after the command.
    let keep: Bool
    /// The first transaction after the cut.
    let before: GTID?
    /// The time of the cut.
    let time: TypedTime?
    /// The zone of the output.
    let zone: Zone
    let server: PrivateServerSettings
    let dialogue: Dialogue
    /// Returns the user at the cluster's nodes, and may ask for its password.
    let login: () throws(ToolError) -> LogSource.Login

    package init(
        tables: [TableName], backup: String?, dump: String?, keep: Bool, before: GTID?, time: TypedTime?, zone: Zone,
        server: PrivateServerSettings, dialogue: Dialogue, login: @escaping () throws(ToolError) -> LogSource.Login
    ) {
        self.tables = tables
        self.backup = backup
        self.dump = dump
        self.keep = keep
        self.before = before
        self.time = time
        self.zone = zone
        self.server = server
        self.dialogue = dialogue
        self.login = login
    }

    var searchesAccident: Bool { before == nil && time == nil }

    /// Restores the tables from the backup, or from a spare server.
    ///
    /// - Parameter target: the server that gets the copies; nil for none.
    package func run(_ source: LogSource, into target: Credentials?, spare: Credentials?) async throws(ToolError) {
        if let spare {
            let session = try MySQLSession.copying(at: spare)
            let delivery = try TableDelivery(self, into: target, ignoresLetterCase: session.value("SELECT @@lower_case_table_names") == "1")
            try await RestoreSpareJob(from: session, delivery).run(in: dialogue)
        } else {
            let log = try await RestoreLog(source, dialogue: dialogue, login: login)
            let delivery = try TableDelivery(self, into: target, ignoresLetterCase: log.ignoresLetterCase)
            _ = try await withReplay(of: log) { replay async throws(ToolError) in try await RestoreJob(replay, delivery).run(in: dialogue) }
        }
    }

    /// Opens the backup for a private server. Afterwards the server and its files are gone, unless they are kept.
    func withReplay<Value>(of log: RestoreLog, isDrill: Bool = false, _ body: (BackupReplay) async throws(ToolError) -> Value)
        async throws(ToolError)
        -> Value
    {
        try checkIsOutsideOfBackup(self.server.tempDir)
        let folder = try ScratchFolder(in: self.server.tempDir)
        let server = try PrivateServer(try self.server.program(like: log, in: folder), in: folder)
        do throws(ToolError) {
            let selection = selection(ignoresLetterCase: log.ignoresLetterCase)
            var choices = self.server.choices(ignoresLetterCase: log.ignoresLetterCase)
            choices.isDrill = isDrill
            return try await body(try BackupReplay(of: backup ?? "-", selection, log, server, choices))
        } catch { throw server.explained(error) }
    }

    func selection(ignoresLetterCase: Bool) -> TableSelection {
        TableSelection(names: ignoresLetterCase ? tables.map(\.lowercased) : tables)
    }

    private func checkIsOutsideOfBackup(_ folder: String) throws(ToolError) {
        func resolved(_ path: String) -> String { URL(filePath: path).resolvingSymlinksInPath().path + "/" }
        guard let backup, resolved(folder).hasPrefix(resolved(backup)) else { return }
        throw ToolError(
            .usage, "the command would write into the backup \(backup)", hint: "name another place for --dump and --temp-dir")
    }

    /// Finds out before the long load whether the file can be written, and removes what a killed command has left of it.
    /// A dry run removes nothing.
    package func checkDump(isDryRun: Bool) throws(ToolError) {
        guard let path = dump else { return }
        let file = URL(filePath: path)
        let folder = file.deletingLastPathComponent().path
        try checkIsOutsideOfBackup(folder)
        for name in (try? FileManager.default.contentsOfDirectory(atPath: folder)) ?? []
        where !isDryRun && name.wholeMatch(of: /(.*)\.[0-9a-z]{11,13}\.tmp/)?.1 == file.lastPathComponent[...] {
            unlink("\(folder)/\(name)")
        }
        _ = try OutputFile.mode(replacing: path, inputs: backup.map { [$0] } ?? [])
        _ = try OutputFile(path: path)
    }
}
