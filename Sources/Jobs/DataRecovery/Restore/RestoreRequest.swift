import BinlogInput
import Common
import FoundationEssentials
import Glibc
import Job
import MySQLClient
import Terminal

/// What the user wants from `restore`.
package struct RestoreRequest {
    /// Of a folder, so many backups from before the recovery point are tried. Each may take long to read, and most causes are the same for
    /// all.
    private static let maxReadBackups = 3

    /// A name with an empty table stands for a database. Without names, all tables are selected.
    let tables: [TableName]
    /// These are left out.
    let excluded: [TableName]
    /// A path, or `-` for stdin; nil if no backup is read.
    let backup: String?
    let claims: BackupClaims
    /// The file that gets the tables as SQL.
    let dump: String?
    /// Whether the private server runs on after the command.
    let keep: Bool
    /// The first transaction after the recovery point.
    let before: GTID?
    /// The time of the recovery point.
    let time: TypedTime?
    /// The zone of the output.
    let zone: Zone
    let server: PrivateServerSettings
    let dialogue: Dialogue
    /// The command line without the program's name, from which a wider command is made.
    let arguments: [String]
    /// Returns the user at the cluster's nodes, and may ask for its password.
    let login: () throws(ToolError) -> LogSource.Login

    package init(
        tables: [TableName], excluded: [TableName] = [], backup: String?, claims: BackupClaims = BackupClaims(), dump: String?, keep: Bool,
        before: GTID?, time: TypedTime?, zone: Zone,
        server: PrivateServerSettings, dialogue: Dialogue, arguments: [String] = [],
        login: @escaping () throws(ToolError) -> LogSource.Login
    ) {
        self.tables = tables
        self.excluded = excluded
        self.backup = backup
        self.claims = claims
        self.dump = dump
        self.keep = keep
        self.before = before
        self.time = time
        self.zone = zone
        self.server = server
        self.dialogue = dialogue
        self.arguments = arguments
        self.login = login
    }

    var searchesAccident: Bool { before == nil && time == nil }

    /// Restores the tables from the backup, or from a spare server.
    ///
    /// - Parameter target: the server that gets the copies; nil for none.
    /// - Returns: false if the tables are delivered, but the recovery script does not restore all their rows and values.
    @discardableResult
    package func run(_ source: LogSource, into target: Credentials?, spare: Credentials?) async throws(ToolError) -> Bool {
        if let spare {
            let session = try MySQLSession.copying(at: spare)
            let delivery = try await TableDelivery(
                self, into: target, source,
                ignoresLetterCase: session.value("SELECT @@lower_case_table_names") == "1")
            return try await RestoreSpareJob(from: session, delivery).run(in: dialogue) ?? true
        } else {
            let log = try await RestoreLog(source, dialogue: dialogue, login: login)
            let delivery = try await TableDelivery(self, into: target, source, ignoresLetterCase: log.ignoresLetterCase)
            return try await restore(from: try backups(for: log), log, delivery)
        }
    }

    /// Uses the first backup that is not refused. If all are, this throws the most useful refusal.
    private func restore(from backups: [(path: String, gtids: GTIDSet?)], _ log: RestoreLog, _ delivery: TableDelivery)
        async throws(ToolError) -> Bool
    {
        let paths = backups.map(\.path)
        var search = RecoveryPointChoice(for: self, oldest: backups.compactMap(\.gtids).min { $0.count < $1.count })
        var (refusal, readCount): (ToolError?, Int) = (nil, 0)
        for path in paths where readCount < Self.maxReadBackups {
            var (isBeforePoint, isPlanned) = (false, false)
            do throws(ToolError) {
                return try await withReplay(of: path, log) { replay async throws(ToolError) in
                    let point = try await search.recoveryPoint(for: replay)
                    isBeforePoint = replay.gtids.isSubset(of: point.goal)
                    let job = try await RestoreJob(replay, to: point, delivery, in: dialogue)
                    isPlanned = true
                    return try await job.run(in: dialogue) ?? true
                }
            } catch {
                guard error.code == .failure, !isPlanned, paths.count > 1 else { throw error }
                dialogue.show(["Not using \(path): \(error.message.replacing("nothing was changed: ", with: ""))"])
                if readCount == 0 { refusal = error }
                if isBeforePoint { readCount += 1 }
            }
        }
        throw refusal ?? ToolError(.failure, "nothing was changed: there is no backup")
    }

    /// The backups that `--backup` names, the newest first. There is at least one.
    func backups(for log: RestoreLog) throws(ToolError) -> [(path: String, gtids: GTIDSet?)] {
        try checkIsOutsideOfBackup(server.tempDir)
        let databases = selection(ignoresLetterCase: log.ignoresLetterCase).databases
        return try BackupFolder.backups(in: backup ?? "-", with: databases, claims, ignoresLetterCase: log.ignoresLetterCase)
    }

    /// Opens a backup for a private server, and holds the log after it. Afterwards the server and its files are gone, unless they are kept.
    func withReplay<Value>(
        of path: String, _ log: RestoreLog, isDrill: Bool = false, _ body: (BackupReplay) async throws(ToolError) -> Value
    )
        async throws(ToolError) -> Value
    {
        dialogue.show(PrivateServer.limitNote)
        let folder = try ScratchFolder(in: self.server.tempDir)
        let server = try PrivateServer(try self.server.program(like: log, in: folder), in: folder)
        do throws(ToolError) {
            let selection = selection(ignoresLetterCase: log.ignoresLetterCase)
            let added = self.server.databases.map { log.ignoresLetterCase ? $0.lowercased() : $0 }
            // A server that is kept is for looking around.
            let choices = BackupReplay.Choices(
                claims: claims, databases: Set(added).union(keep ? selection.databases ?? [] : []), workers: self.server.workers,
                isDrill: isDrill)
            func holding(after gtids: GTIDSet, _ work: () async throws(ToolError) -> Value) async throws(ToolError) -> Value {
                try await log.source.holdingLog(
                    after: gtids, as: "restore-\(String(UInt32.random(in: 0 ... .max), radix: 16))", in: dialogue, work)
            }
            // The GTIDs of a data directory are known only after its copy, which can take hours.
            guard try BackupFormat(of: path) != .dataDirectory else {
                return try await holding(after: GTIDSet()) { () async throws(ToolError) in
                    try await body(try await BackupReplay(of: path, selection, log, server, choices))
                }
            }
            let replay = try await BackupReplay(of: path, selection, log, server, choices)
            return try await holding(after: replay.gtids) { () async throws(ToolError) in try await body(replay) }
        } catch { throw server.explained(error) }
    }

    func selection(ignoresLetterCase: Bool) -> TableSelection {
        TableSelection(
            names: ignoresLetterCase ? tables.map(\.lowercased) : tables,
            excluded: ignoresLetterCase ? excluded.map(\.lowercased) : excluded)
    }

    private func checkIsOutsideOfBackup(_ folder: String) throws(ToolError) {
        func resolved(_ path: String) -> String { URL(filePath: path).resolvingSymlinksInPath().path + "/" }
        // A folder of backups may also have the command's own files.
        guard let backup, resolved(folder).hasPrefix(resolved(backup)), try BackupFormat(of: backup) != nil else { return }
        throw ToolError(
            .usage, "the command would write into the backup \(backup)", hint: "specify a different location for --dump and --temp-dir")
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
