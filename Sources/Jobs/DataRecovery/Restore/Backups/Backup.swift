import ClusterAPI
import Common
import Glibc

/// A backup of MySQL's data that another tool has made. It is only read.
protocol Backup: AnyObject {
    /// Such as "a mysqldump".
    var kind: String { get }
    /// The transactions whose changes it has.
    var gtids: GTIDSet { get }
    /// Why its rows may not fit ``gtids``, with the way to a better backup; nil if they do.
    var inconsistency: (reason: String, advice: String)? { get }
    /// Whether tables without transactions fit ``gtids`` even if they were changed while it was made.
    var locksAllTables: Bool { get }
    /// Whether it has the rows as text. A FLOAT then has only six digits, and a load computes generated columns again, in UTC.
    var isSQL: Bool { get }
    /// Whether it may lack the triggers of its tables.
    var mayLackTriggers: Bool { get }
    /// The character set of its text, if that lacks some characters; else nil. It has a `?` for each of those.
    var narrowCharset: String? { get }
    /// The tables of which ``load(_:into:)`` has found only some rows, or none. They are not in the server.
    var incompleteTables: Set<TableName> { get }
    /// A database whose tables it has, but not its default collation.
    var undefinedDatabase: String? { get }
    /// About how many bytes it needs in a server.
    var estimatedBytes: UInt64 { get }

    /// Loads databases into a server that runs. It may be called again with other ones.
    ///
    /// - Parameter databases: nil for all. Those that it does not have are left out.
    func load(_ databases: Set<String>?, into server: PrivateServer) throws(ToolError)

    /// Whether it has the rows of tables with an engine, which is written as `information_schema` has it.
    func hasRows(ofEngine engine: String) -> Bool
}

extension Backup {
    var locksAllTables: Bool { false }
    var mayLackTriggers: Bool { false }
    var narrowCharset: String? { nil }
    var incompleteTables: Set<TableName> { [] }
    var undefinedDatabase: String? { nil }

    func hasRows(ofEngine engine: String) -> Bool { true }
}

/// Opens a backup, and refuses one that is known to be incomplete. Only for a data directory, this starts the server.
func openBackup(at path: String, for server: PrivateServer, ignoresLetterCase: Bool) throws(ToolError) -> any Backup {
    var status = stat()
    guard path == "-" || stat(path, &status) == 0 else { throw .system("the backup \(path) cannot be read") }
    guard status.st_mode & S_IFMT == S_IFDIR else { return try DumpFile(path, ignoresLetterCase: ignoresLetterCase) }
    let names = try FolderListing.names(in: path)
    if DumperFolder.isOne(names) { return try DumperFolder(path, names: names) }
    if DataDirectory.isOne(names) { return try DataDirectory(path, names: names, server: server) }
    throw .unusable(
        path, names.contains("@.json") ? "is a dump of MySQL Shell" : "is neither a data directory nor a folder of mydumper",
        "name a file of mysqldump, a folder of mydumper, or a data directory; load other backups yourself, and use kingbus-ctl pitr")
}

extension ToolError {
    /// Why a backup is refused.
    ///
    /// - Parameter reason: the rest of a sentence about the backup.
    static func unusable(_ path: String, _ reason: String, _ hint: String) -> ToolError {
        ToolError(.failure, "nothing was changed: the backup \(path == "-" ? "on stdin" : path) \(reason)", hint: hint)
    }
}
