import Common
import Glibc
import Terminal

/// A folder with several backups, such as one for each night or for each database.
enum BackupFolder {
    /// Enough for `2026/11/15/shop.sql.gz`.
    private static let maxDepth = 4

    /// The backups in it that may have one of the databases, the newest first. A path that is a backup itself is the only one.
    ///
    /// - Parameter databases: nil for all.
    /// - Returns: also the GTIDs of those in a folder that name them.
    static func backups(in path: String, with databases: Set<String>?, _ claims: BackupClaims, ignoresLetterCase: Bool) throws(ToolError)
        -> [(path: String, gtids: GTIDSet?)]
    {
        guard try BackupFormat(of: path) == nil else { return [(path, nil)] }
        var found: [(path: String, rank: Int, gtids: GTIDSet?, time: Int)] = []
        for (entry, format) in try entries(in: path, depth: 1) {
            let backup = Result { () throws(ToolError) in
                try format.open(entry, database: claims.database, ignoresLetterCase: ignoresLetterCase)
            }
            // A dump that has failed counts. Otherwise a drill would prove an older one.
            if case .failure = backup, format == .dumpFile, !entry.contains(/\.sql(\.(gz|zst|xz|bz2|lz4|zip))?$/) { continue }
            let head = (try? backup.get() as? SQLDumpFile)?.head
            // With --databases, the head names only the first one.
            let isOther = head.map { !$0.database.isEmpty && databases?.contains($0.database) == false } ?? false
            if isOther, head?.isOfOneDatabase == true { continue }
            var status = stat()
            stat(entry, &status)
            found.append((entry, isOther ? 0 : 1, (try? backup.get())?.place.gtids, status.st_mtim.tv_sec))
        }
        guard !found.isEmpty else {
            throw .unusable(
                path, "is a directory that contains no backup\(databases == nil ? "" : " of these databases")",
                "specify a mysqldump file, a mydumper or MySQL Shell dump directory, a data directory, or a directory of such backups")
        }
        // Copying changes the times of files.
        let hasGTIDs = found.allSatisfy { $0.gtids != nil }
        return found.sorted { left, right in
            (left.rank, hasGTIDs ? left.gtids?.count ?? 0 : 0, left.time, left.path) > (
                right.rank, hasGTIDs ? right.gtids?.count ?? 0 : 0, right.time, right.path
            )
        }.map { ($0.path, $0.gtids) }
    }

    private static func entries(in path: String, depth: Int) throws(ToolError) -> [(String, BackupFormat)] {
        var found: [(String, BackupFormat)] = []
        for entry in try FolderListing.names(in: path).filter({ !$0.hasPrefix(".") }).map({
            "\(path.hasSuffix("/") ? path : path + "/")\($0)"
        }) {
            // A pipe would block, and lost+found cannot be read.
            guard let type = FileState(entry).map({ $0.mode & S_IFMT }), type == S_IFREG || type == S_IFDIR,
                case .success(let format) = Result(catching: { () throws(ToolError) in try BackupFormat(of: entry) })
            else { continue }
            if let format { found.append((entry, format)) } else if depth < maxDepth { found += try entries(in: entry, depth: depth + 1) }
        }
        return found
    }
}
