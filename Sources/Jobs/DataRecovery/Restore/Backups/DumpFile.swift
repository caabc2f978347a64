import BinlogReader
import ClusterAPI
import Common
import Glibc
import Job
import MySQLClient
import Terminal

/// A file of mysqldump.
final class DumpFile: Backup {
    static let command: String = "mysqldump --single-transaction --source-data --routines --events --set-gtid-purged=ON --all-databases"
    private static let advice =
        "make backups with: \(command) (--master-data before MySQL 8.0.26, and --default-character-set=utf8mb4 for 5.7)"
    private static let lastLine = "Dump completed"
    /// More than the first lines of any dump have.
    private static let maxHeadPieces = 200

    /// What a dump has before its first database or table.
    struct Head {
        var gtids: GTIDSet?
        /// Whether it has a binlog position. mysqldump then locks all tables while it reads the GTIDs and begins its snapshot.
        var hasPosition = false
        /// The database of tables that come without a `USE`.
        var database = ""
        var release: ServerVersion?
        /// The statements that set up the session.
        var settings: [String] = []
    }

    let kind: String = "a mysqldump"
    let isSQL: Bool = true
    let undefinedDatabase: String?
    let gtids: GTIDSet
    let estimatedBytes: UInt64
    private(set) var incompleteTables: Set<TableName> = []

    private let path: String
    private let head: Head
    private let fileBytes: UInt64?
    private let ignoresLetterCase: Bool
    /// A reader after the head, with its last piece.
    private var unread: (reader: DumpReader, piece: DumpReader.Piece?)?

    var inconsistency: (reason: String, advice: String)? {
        guard !head.hasPosition else { return nil }
        return (
            "it was made without --source-data, so its tables may be from different moments",
            "if mysqldump 8.0.32 or newer has made it with --single-transaction, or nothing was written meanwhile, add --trust-backup; "
                + Self.advice
        )
    }

    var narrowCharset: String? {
        let name = head.settings.lazy.compactMap { $0.firstMatch(of: /SET NAMES (\w+)/).map { String($0.1) } }.first
        return name == "utf8mb4" || name == "binary" ? nil : name
    }

    /// Reads the head.
    init(_ path: String, ignoresLetterCase: Bool) throws(ToolError) {
        self.path = path
        self.ignoresLetterCase = ignoresLetterCase
        var status = stat()
        fileBytes = path != "-" && stat(path, &status) == 0 && status.st_mode & S_IFMT == S_IFREG ? UInt64(status.st_size) : nil
        let (reader, head, piece) = try Self.open(path)
        guard let gtids = head.gtids else {
            guard head.release?.major != 5 else {
                throw .unusable(
                    path, "has no GTIDs at its beginning",
                    "make backups with --set-gtid-purged=ON; late releases of mysqldump 5.7 note the GTIDs only at the end, where they can"
                        + " include later transactions, so use mydumper or a data directory there")
            }
            throw .unusable(path, "has no GTIDs at its beginning, so it is not known which transactions it contains", Self.advice)
        }
        let isPlain = fileBytes != nil && reader.input.size != nil
        if isPlain, let fileBytes, !Self.hasLastLine(path, fileBytes) { throw Self.cutOff(path) }
        if case .comment(let text) = piece, text.hasPrefix("Current Database") {
            undefinedDatabase = nil
        } else {
            undefinedDatabase = head.database
        }
        self.head = head
        self.gtids = gtids
        // Compressed SQL is about a fifth.
        estimatedBytes = fileBytes.map { $0 * (isPlain ? 2 : 10) } ?? 1 << 30
        unread = (reader, piece)
    }

    func load(_ databases: Set<String>?, into server: PrivateServer) throws(ToolError) {
        if unread == nil {
            guard fileBytes != nil else {
                let options = (databases ?? []).sorted().map { "--database \(ShellText.word($0))" }.joined(separator: " ")
                throw .unusable(path, "can be read only once, and foreign keys lead to other databases", "add \(options)")
            }
            let (reader, head, piece) = try Self.open(path)
            guard head.gtids == gtids else { throw .unusable(path, "was replaced while it was read", ToolError.goOn) }
            unread = (reader, piece)
        }
        guard let (reader, first) = unread.take() else { return }
        let meter = ProgressMeter("kingbus-ctl: loading", of: fileBytes)
        defer { meter?.end() }
        reader.input.meter = meter
        var load = try DumpLoad(of: path, head, into: try server.connect()) { [ignoresLetterCase] name in
            !SQLText.systemDatabases.contains(name) && databases?.contains(ignoresLetterCase ? name.lowercased() : name) ?? true
        }
        var (piece, isComplete) = (first, false)
        while let current = piece {
            switch current {
            case .comment(let text):
                try load.take(comment: text)
                isComplete = text.hasPrefix(Self.lastLine) || isComplete && text.isEmpty
            case .statement:
                guard try Self.gtids(in: reader, of: path) ?? gtids == gtids else {
                    throw .unusable(path, "has other GTIDs in line \(reader.line), so its tables are from different moments", Self.advice)
                }
                try load.take(statementOf: reader)
                isComplete = false
            }
            piece = try Self.next(reader, of: path)
        }
        guard isComplete else { throw Self.cutOff(path) }
        incompleteTables.formUnion(try load.finish().map { ignoresLetterCase ? $0.lowercased : $0 })
    }

    private static func open(_ path: String) throws(ToolError) -> (DumpReader, Head, DumpReader.Piece?) {
        let reader = try DumpReader(path)
        // Another kind of file may have no line end or delimiter for gigabytes.
        guard String(decoding: reader.beginning, as: UTF8.self).contains("-- MySQL dump") else {
            throw .unusable(path, reader.beginning.isEmpty ? "is empty" : "does not begin as a file of MySQL's mysqldump does", advice)
        }
        var head = Head()
        for _ in 0..<maxHeadPieces {
            let piece = try next(reader, of: path)
            switch piece {
            case nil: throw cutOff(path)
            case .comment(let text):
                if text.contains(/^(Current Database|Table structure|Temporary|Dumping|Dump completed)/) { return (reader, head, piece) }
                if let host = text.wholeMatch(of: /Host: .*?    Database: (.*)/) { head.database = String(host.1) }
                if let version = text.wholeMatch(of: /Server version\s+(.*)/) { head.release = ServerVersion(parsing: version.1) }
                head.hasPosition = head.hasPosition || text.hasPrefix("CHANGE ")
            case .statement where reader.begins(with: "CHANGE "): head.hasPosition = true
            case .statement:
                if let gtids = try gtids(in: reader, of: path) {
                    head.gtids = gtids
                } else if DumpLoad.isSetting(reader.head()) {
                    head.settings.append(reader.head(4096))
                } else if !reader.begins(with: "STOP ") {
                    return (reader, head, piece)
                }
            }
        }
        throw .unusable(path, "does not begin as a file of MySQL's mysqldump does", advice)
    }

    private static func next(_ reader: DumpReader, of path: String) throws(ToolError) -> DumpReader.Piece? {
        do { return try reader.next() } catch {
            guard error.code == .damaged else { throw error }
            throw .unusable(path, "is cut off or damaged: \(error.reason)", "use another backup")
        }
    }

    /// The set of a statement that sets `gtid_purged`; nil for another one.
    private static func gtids(in reader: DumpReader, of path: String) throws(ToolError) -> GTIDSet? {
        guard reader.begins(with: "SET @@GLOBAL.GTID_PURGED") || reader.begins(with: "/* SET @@GLOBAL.GTID_PURGED") else { return nil }
        let text = reader.head(16 << 20).split(separator: "'", omittingEmptySubsequences: false).dropLast().last ?? ""
        do { return try GTIDSet(parsing: text.drop { $0 == "+" }) } catch {
            throw .unusable(path, "has GTIDs that cannot be read in line \(reader.line): \(error)", "use another backup")
        }
    }

    private static func hasLastLine(_ path: String, _ byteCount: UInt64) -> Bool {
        let file = Glibc.open(path, O_RDONLY | O_CLOEXEC)
        defer { close(file) }
        var bytes = [UInt8](repeating: 0, count: 1024)
        let count = pread(file, &bytes, bytes.count, max(0, Int(byteCount) - bytes.count))
        return String(decoding: bytes.prefix(max(0, count)), as: UTF8.self).contains("-- \(lastLine)")
    }

    private static func cutOff(_ path: String) -> ToolError {
        .unusable(
            path, "is cut off: its last line is not \"-- \(lastLine)\"",
            "mysqldump may still run, or its disk was full; use another backup")
    }
}
