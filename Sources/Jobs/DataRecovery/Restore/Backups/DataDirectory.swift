import ClusterAPI
import Common
import FoundationEssentials
import Glibc
import MySQLClient
import MySQLWire

/// The data directory of a clone, a snapshot, a stopped server or a prepared XtraBackup. The private server runs on a copy.
///
/// The copy lacks all files that name places outside of it, or that would give the server the identity, the settings or the replication
/// of the original.
final class DataDirectory: Backup {
    private static let leftOut: Set<String> = [
        "auto.cnf", "mysqld-auto.cnf", "master.info", "relay-log.info", "lost+found", "ibtmp1", "#innodb_temp",
    ]
    /// Settings in XtraBackup's `backup-my.cnf` without which InnoDB cannot open the files.
    private static let layoutOptions = ["innodb_data_file_path", "innodb_page_size", "innodb_log_file_size", "innodb_undo_tablespaces"]

    let kind: String = "a data directory"
    let isSQL: Bool = false
    let place: BackupPlace
    private let isClone: Bool
    private let server: PrivateServer

    /// Copies it, and starts the server.
    init(_ path: String, server: PrivateServer) throws(ToolError) {
        let names = try FolderListing.names(in: path)
        self.server = server
        func text(_ name: String) -> String {
            String(decoding: (try? ShortFile.read("\(path)/\(name)", upTo: 16 << 20)) ?? [], as: UTF8.self)
        }
        try Self.checkIsStopped(path)
        isClone = names.contains("#clone")
        if names.contains(where: { $0.hasPrefix("xtrabackup_checkpoints") }), !text("xtrabackup_checkpoints").contains("full-prepared") {
            throw .unusable(
                path, "is an XtraBackup backup that has not been prepared",
                "copy it, run xtrabackup --prepare on the copy, and specify the copy; incrementals cannot be applied to a prepared backup")
        }
        try server.program.check(
            fits: ServerVersion(names.contains("mysql.ibd") ? 8 : 5, names.contains("mysql.ibd") ? 0 : 7, 0), of: "the backup")
        let logs = names.filter { $0.hasSuffix(".index") }.map { String($0.dropLast(".index".count)) }
        let noted = Self.gtids(inBinlogInfo: text("xtrabackup_binlog_info"))
        // After a crash, only the last binlog shows which transactions were committed.
        let binlogs = logs.filter { !$0.contains("relay") }.compactMap { log -> (log: String, last: String)? in
            let last = text("\(log).index").split(separator: "\n").last?.split(separator: "/").last.map(String.init)
            return last.flatMap { names.contains($0) ? (log, $0) : nil }
        }
        let binlog = binlogs.count == 1 ? binlogs.first : nil
        let copied = names.filter { name in
            !Self.leftOut.contains(name) && !name.contains(/\.(index|[0-9]{6,}|pid|err|log|info|sock|lock)$/) || name == binlog?.last
        }
        let estimatedBytes = try Self.copy(copied, from: path, to: server)
        server.options += text("backup-my.cnf").split(separator: "\n").filter { Self.layoutOptions.contains(where: $0.hasPrefix) }
            .map { "--loose-\($0)" }

        var recovered = GTIDSet()
        if let binlog {
            let index = "\(server.dataPath)/\(binlog.log).index"
            guard FileManager.default.createFile(atPath: index, contents: Data("./\(binlog.last)\n".utf8)) else {
                throw .system("cannot write \(index)")
            }
            try server.start(forBytes: estimatedBytes, binlog: binlog.log)
            recovered = try server.connect().gtids()
            try server.shutDown()
        }
        try server.start(forBytes: estimatedBytes)
        let session = try server.connect()
        try Self.checkIsSelfContained(path, session)
        try session.rows(session.release >= ServerVersion(8, 0, 22) ? "RESET REPLICA ALL" : "RESET SLAVE ALL")
        recovered.formUnion(try session.gtids())
        // From 8.0.17 on, InnoDB itself stores the GTID of each transaction. XtraBackup's note can be behind the data on a busy server.
        let storesGTIDs = session.release >= ServerVersion(8, 0, 17)
        let inconsistency = (
            reason: "it has no binlog, so its GTID set may be older than its data; add the server's last binlog and binlog index file",
            condition: "MySQL was shut down before the directory was copied"
        )
        place = BackupPlace(
            gtids: storesGTIDs ? recovered.union(noted ?? recovered) : noted ?? recovered,
            inconsistency: noted != nil || binlog != nil || storesGTIDs ? nil : inconsistency,
            mayHaveGaps: storesGTIDs && (binlog == nil || noted != nil),
            serverUUID: (text("auto.cnf") + text("backup-my.cnf")).firstMatch(of: /server[-_]uuid *= *([0-9a-f-]{36})/).map { String($0.1) }
        )
    }

    func survey(keeping databases: Set<String>?, in folder: ScratchFolder) throws(ToolError) -> BackupContents {
        let session = try server.connect()
        var contents = BackupContents(databases: try session.databases())
        for (name, engine) in try session.tables() {
            var table = BackupContents.Table(engine: engine)
            table.hasAllRows = table.borrowsRows || (isClone ? engine == "InnoDB" : engine != "MEMORY")
            contents.tables[name] = table
            // The dictionary also lists the tables whose files were not copied. To open a FEDERATED table would contact its server.
            guard table.hasAllRows, !table.borrowsRows, let error = try session.refusal(of: "SELECT 1 FROM \(name.quoted) LIMIT 0") else {
                continue
            }
            contents.note(damage: "cannot be opened (error \(error.code.rawValue))", of: name)
        }
        for key in try ServerForeignKey.all(in: session) {
            contents.tables[key.child]?.note(key.onDelete, of: key.parent)
            if contents.tables[key.child]?.parents[key.parent] != true { contents.tables[key.child]?.parents[key.parent] = key.cascades }
        }
        contents.views = Set(try StoredObjects(in: session).all().filter { $0.kind == .view }.map(\.name))
        return contents
    }

    /// It has all its tables already.
    func load(_ part: BackupPart, into server: PrivateServer, _ tally: LoadTally) throws(ToolError) {
        try server.connect().addDefiners(part.definers)
    }

    /// - Parameter text: a file name, a position and a GTID set, between tabs.
    static func gtids(inBinlogInfo text: String) -> GTIDSet? {
        let fields = text.split(separator: "\t", maxSplits: 2)
        return fields.count == 3 ? try? GTIDSet(parsing: fields[2].filter { !$0.isWhitespace }) : nil
    }

    /// InnoDB locks its files. A server that has made a clone still has the lock only on its temporary tablespace.
    private static func checkIsStopped(_ path: String) throws(ToolError) {
        for name in ["ibdata1", "ibtmp1"] {
            let file = open("\(path)/\(name)", O_RDONLY | O_CLOEXEC)
            guard file >= 0 else { continue }
            defer { close(file) }
            var lock = flock()
            lock.l_type = Int16(F_RDLCK)
            guard fcntl(file, F_GETLK, &lock) == 0, lock.l_type != F_UNLCK else { continue }
            throw .unusable(
                path, "is the data directory of a running server, so a copy would be corrupt", "specify a snapshot or a clone of it")
        }
    }

    /// The server would change files of the original.
    private static func checkIsSelfContained(_ path: String, _ session: MySQLSession) throws(ToolError) {
        let outside = try session.value(
            "SELECT file_name FROM information_schema.files WHERE file_name LIKE '/%' AND INSTR(file_name, @@datadir) <> 1 LIMIT 1")
        guard outside.isEmpty else { throw external(path, outside) }
    }

    private static func external(_ path: String, _ file: String) -> ToolError {
        .unusable(path, "has a tablespace outside its directory: \(file)", "restore it on a spare server, and use kingbus-ctl pitr")
    }

    /// Shares the blocks with the original if the file system can do that.
    ///
    /// - Returns: the size of the files, in bytes.
    private static func copy(_ names: [String], from path: String, to server: PrivateServer) throws(ToolError) -> UInt64 {
        var (sources, byteCount) = ([String](), UInt64(0))
        for source in names.map({ "\(path)/\($0)" }) {
            let files = try FolderListing.files(at: source)
            if let link = files.first(where: { $0.path.hasSuffix(".isl") }) { throw external(path, link.path) }
            var status = stat()
            if !files.isEmpty || stat(source, &status) == 0 && status.st_mode & S_IFMT == S_IFDIR { sources.append(source) }
            byteCount += files.reduce(0) { $0 + $1.bytes }
        }
        func attempt(_ reflink: String) throws(ToolError) -> String? {
            try? FileManager.default.removeItem(atPath: server.dataPath)
            guard mkdir(server.dataPath, 0o700) == 0 else { throw .system("cannot create \(server.dataPath)") }
            let process = try BoundProcess(
                "cp", ["-RL", "--no-preserve=mode", "--reflink=\(reflink)", "--"] + sources + [server.dataPath],
                environment: server.program.environment, output: "\(server.folder.path)/cp-\(reflink).log")
            return process.wait {} == 0 ? nil : process.lastLines.first ?? "cp failed"
        }
        if try attempt("always") == nil { return byteCount }
        let free = server.folder.freeBytes
        guard byteCount + SpaceMonitor.reservedBytes <= free else {
            throw .unusable(
                path,
                "needs \(ByteAmount.text(byteCount)) for a working copy, but \(server.folder.path) has only \(ByteAmount.text(free)) free",
                "use --temp-dir to specify a directory with more space")
        }
        if let reason = try attempt("auto") {
            throw .unusable(path, "cannot be copied: \(reason)", "run the command as a user who can read the backup")
        }
        return byteCount
    }
}
