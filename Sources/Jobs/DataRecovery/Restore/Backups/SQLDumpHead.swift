import Common
import MySQLClient

/// What a file of mysqldump has before its first database or table.
struct SQLDumpHead: Hashable {
    private(set) var gtids: GTIDSet?
    /// mysqldump locks all tables while it reads this and the GTIDs, and begins its snapshot.
    private(set) var position: BinlogPosition?
    /// The database of tables that come without a `USE`; empty if the file does not name it.
    private(set) var database: String = ""
    private(set) var release: ServerVersion?
    /// The statements that set up the session.
    private(set) var settings: [String] = []
    /// False after `--skip-comments`.
    private(set) var hasComments: Bool = false
    /// The first statement after the head; nil if the file ends before it.
    private(set) var first: SQLDumpStatement?

    /// Reads up to and with ``first``.
    ///
    /// - Parameter database: that of a dump that names none.
    init(from reader: SQLDumpReader, of path: String, database: String?) throws(ToolError) {
        try Self.checkBeginning(reader.beginning, of: path)
        self.database = reader.folded(TableName(database: database ?? "", table: "")).database
        reader.database = self.database
        while first == nil, let piece = try reader.next() {
            switch piece {
            case .comment(let text): take(comment: text, reader)
            case .statement(.setting): settings.append(reader.head(4096))
            case .statement(.ignored):
                gtids = try Self.gtids(in: reader, of: path) ?? gtids
                position = position ?? Self.position(in: reader.head(1000))
            case .statement(let statement): first = statement
            }
        }
    }

    /// Whether the dump is of one database, which it neither creates nor uses.
    var isOfOneDatabase: Bool {
        switch first {
        case .createDatabase, .use: false
        default: true
        }
    }

    private mutating func take(comment text: String, _ reader: SQLDumpReader) {
        if text.hasPrefix("MySQL dump") || text.hasPrefix("MariaDB dump") { hasComments = true }
        if let host = text.wholeMatch(of: /Host: .*?    Database: (.*)/) {
            database = reader.folded(TableName(database: String(host.1), table: "")).database
            reader.database = database
        }
        if let version = text.wholeMatch(of: /Server version\s+(.*)/) { release = ServerVersion(parsing: version.1) }
        position = position ?? Self.position(in: text)
    }

    /// The position of a `CHANGE REPLICATION SOURCE`; nil for another text.
    static func position(in text: String) -> BinlogPosition? {
        guard text.hasPrefix("CHANGE "), let match = text.firstMatch(of: /_LOG_FILE='([^']*)', \w+_LOG_POS=([0-9]+)/),
            let offset = UInt64(match.2)
        else { return nil }
        return BinlogPosition(file: String(match.1), offset: offset)
    }

    /// The set of a statement that sets `gtid_purged`; nil for another one.
    static func gtids(in reader: SQLDumpReader, of path: String) throws(ToolError) -> GTIDSet? {
        guard reader.begins(with: "SET @@GLOBAL.GTID_PURGED") || reader.begins(with: "/* SET @@GLOBAL.GTID_PURGED") else { return nil }
        let text = reader.head(16 << 20).split(separator: "'", omittingEmptySubsequences: false).dropLast().last ?? ""
        do { return try GTIDSet(parsing: text.drop { $0 == "+" }) } catch {
            throw .unusable(path, "has an invalid GTID set on line \(reader.line): \(error)", "use another backup")
        }
    }

    /// Another kind of file may have no line end or delimiter for gigabytes.
    private static func checkBeginning(_ bytes: [UInt8], of path: String) throws(ToolError) {
        let text = String(decoding: bytes, as: UTF8.self)
        guard !["-- MySQL dump", "-- MariaDB dump", "/*!40101 SET @OLD_CHARACTER_SET_CLIENT"].contains(where: text.contains) else { return }
        if bytes.isEmpty { throw .unusable(path, "is empty", "check the backup job, and use another backup") }
        if bytes.starts(with: "XBSTCK".utf8) {
            throw .unusable(
                path, "is an XtraBackup stream (xbstream)",
                "extract it with xbstream -x into an empty directory, run xtrabackup --prepare there, and specify that directory")
        }
        if bytes.starts(with: [0xFF, 0xFE]) || bytes.starts(with: [0xFE, 0xFF]) {
            throw .unusable(
                path, "is encoded in UTF-16, as PowerShell writes files; this may have corrupted all non-ASCII characters",
                "if the characters are intact, pipe iconv -f UTF-16 -t UTF-8 into this command, with --backup - and --yes")
        }
        throw .unusable(
            path, "does not start with a mysqldump header",
            "if it is encrypted, pipe the decrypted dump into this command, with --backup - and --yes; if it is an archive of a directory,"
                + " extract it, and specify the directory; a dump taken with --compact cannot be checked for completeness")
    }
}
