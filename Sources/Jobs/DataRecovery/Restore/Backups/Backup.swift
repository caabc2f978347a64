import Common
import Glibc
import MySQLClient

/// A backup of MySQL's data that another tool has made. It is only read.
///
/// Opening it reads only its place in the log. ``survey(keeping:in:)`` then finds what it has, and only after that rows are loaded.
protocol Backup: AnyObject {
    /// Such as "a mysqldump".
    var kind: String { get }
    var place: BackupPlace { get }
    /// Whether it has the rows as text. A FLOAT then has only six digits, and a load computes generated columns again, in UTC.
    var isSQL: Bool { get }

    /// Reads what it has and lacks. Call it once.
    ///
    /// - Parameters:
    ///   - databases: those that may be loaded; nil for all. A pipe can be read only once, so these are kept in `folder`.
    /// - Throws: also if it is not whole.
    func survey(keeping databases: Set<String>?, in folder: ScratchFolder) throws(ToolError) -> BackupContents

    /// Refuses if a part that is needed is damaged or cannot be read any more. This loads nothing.
    func check(_ part: BackupPart) throws(ToolError)

    /// Loads a part into a server that runs. Call it once.
    ///
    /// - Parameter tally: gets each statement with rows.
    func load(_ part: BackupPart, into server: PrivateServer, _ tally: LoadTally) throws(ToolError)
}

extension Backup {
    /// For a format whose survey finds all that can be found without a load.
    func check(_ part: BackupPart) throws(ToolError) {}
}

/// Where a backup says that it is in the log.
struct BackupPlace {
    /// The transactions whose changes it has.
    var gtids: GTIDSet?
    /// The position in the binlog of the server from which it was made.
    var position: BinlogPosition?
    /// Why its rows may not fit that place, and when they do; nil if they are known to fit.
    var inconsistency: (reason: String, condition: String)?
    /// Whether ``gtids`` may lack statements that have changed nothing.
    var mayHaveGaps: Bool = false
    /// The `server_uuid` of the server from which it was made.
    var serverUUID: String?
}

/// What is loaded of a backup.
struct BackupPart {
    /// With their rows and triggers.
    var tables: Set<TableName>
    /// Their views, routines and events are loaded.
    var wholeDatabases: Set<String>
    /// The zone of a dump's times, if it does not name one itself.
    var zone: String?
    /// Accounts that must exist before views are created, as SQL.
    var definers: Set<String> = []

    var databases: Set<String> { wholeDatabases.union(tables.map(\.database)) }
}

/// The formats that `restore` reads.
enum BackupFormat {
    case dumpFile, dumperFolder, shellDump, dataDirectory

    /// Nil for a folder that is none of these.
    ///
    /// - Throws: also for a folder of `mysqldump --tab`.
    init?(of path: String) throws(ToolError) {
        var status = stat()
        guard path == "-" || stat(path, &status) == 0 else { throw .system("cannot read the backup \(path)") }
        guard status.st_mode & S_IFMT == S_IFDIR else {
            self = .dumpFile
            return
        }
        let names = Set(try FolderListing.names(in: path))
        if names.contains("metadata") || names.contains("metadata.partial") {
            self = .dumperFolder
        } else if names.contains("@.json") {
            self = .shellDump
        } else if names.contains(where: { $0 == "mysql.ibd" || $0.hasPrefix("ibdata1") || $0.hasPrefix("xtrabackup_checkpoints") }) {
            self = .dataDirectory
        } else if case let definitions = names.filter({ $0.hasSuffix(".sql") }), !definitions.isEmpty,
            definitions.count(where: { names.contains($0.dropLast(3) + "txt") }) * 2 > definitions.count
        {
            throw .unusable(
                path, "was taken with mysqldump --tab, whose files record no GTID set or binlog position",
                "load it on an empty spare server, never on the primary; then use kingbus-ctl pitr and restore --spare")
        } else {
            return nil
        }
    }

    /// Opens a backup that needs no server for that; nil for a data directory.
    ///
    /// - Parameter database: that of a dump that names none.
    func open(_ path: String, database: String?, ignoresLetterCase: Bool) throws(ToolError) -> (any Backup)? {
        switch self {
        case .dumpFile: try SQLDumpFile(path, database: database, ignoresLetterCase: ignoresLetterCase)
        case .dumperFolder: try DumperFolder(path, ignoresLetterCase: ignoresLetterCase)
        case .shellDump: try ShellDump(path, ignoresLetterCase: ignoresLetterCase)
        case .dataDirectory: nil
        }
    }
}

extension ToolError {
    /// Why a backup is refused.
    ///
    /// - Parameter reason: the rest of a sentence about the backup.
    static func unusable(_ path: String, _ reason: String, _ hint: String) -> ToolError {
        ToolError(.failure, "nothing was changed: the backup \(path == "-" ? "on stdin" : path) \(reason)", hint: hint)
    }
}
