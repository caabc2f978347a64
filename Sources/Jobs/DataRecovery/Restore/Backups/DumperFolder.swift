import BinlogInput
import BinlogReader
import ClusterAPI
import Common
import FoundationEssentials
import Glibc

/// A folder of mydumper. Its own program, myloader, loads it.
final class DumperFolder: Backup {
    private static let metadata = "metadata"

    let kind: String = "a folder of mydumper"
    let inconsistency: (reason: String, advice: String)? = nil
    let locksAllTables: Bool = true
    let isSQL: Bool = true
    let gtids: GTIDSet
    let estimatedBytes: UInt64

    private let path: String
    private let names: [String]
    private let loader: String

    /// mydumper leaves them out by default.
    var mayLackTriggers: Bool { !names.contains { $0.contains("-schema-triggers.sql") } }

    /// - Parameter names: those of a folder's files.
    static func isOne(_ names: [String]) -> Bool { names.contains(metadata) || names.contains("\(metadata).partial") }

    init(_ path: String, names: [String]) throws(ToolError) {
        self.path = path
        self.names = names
        let text = String(decoding: (try? ShortFile.read("\(path)/\(Self.metadata)", upTo: 64 << 20)) ?? [], as: UTF8.self)
        guard text.contains("Finished dump at") else {
            throw .unusable(
                path, "is cut off: its file metadata does not say \"Finished dump\"", "mydumper may still run; use another backup")
        }
        guard let gtids = Self.gtids(inMetadata: text) else {
            throw .unusable(
                path, "has no GTIDs in its file metadata, so it is not known which transactions it contains",
                "make backups with a mydumper that supports the server's release, and with the privilege REPLICATION CLIENT")
        }
        guard let loader = BoundProcess.path(of: "myloader") else {
            throw .unusable(path, "is a folder of mydumper, and there is no program myloader on this machine", "install mydumper")
        }
        self.gtids = gtids
        self.loader = loader
        estimatedBytes = try FolderListing.files(at: path).reduce(0) { $0 + $1.bytes * ($1.path.hasSuffix(".sql") ? 2 : 10) }
    }

    /// The dumped server's own set. It stands before that of the server's source.
    static func gtids(inMetadata text: String) -> GTIDSet? {
        let own = text.prefix(upTo: text.firstRange(of: /SHOW SLAVE STATUS|\[replication/)?.lowerBound ?? text.endIndex)
        guard let match = own.firstMatch(of: /(?i)(?:GTID:|executed_gtid_set *=) *"?((?:[0-9a-z_:-]|,\s*)+)/) else { return nil }
        return try? GTIDSet(parsing: match.1)
    }

    func load(_ databases: Set<String>?, into server: PrivateServer) throws(ToolError) {
        let present = Set(names.compactMap { $0.firstMatch(of: /^(.*)-schema-create\.sql/).map { String($0.1) } })
        let wanted = present.subtracting(SQLText.systemDatabases).filter { name in
            databases.map { $0.contains(name) || $0.contains(name.lowercased()) } ?? true
        }
        for database in wanted.sorted() {
            for name in names where name.hasPrefix("\(database).") && name.contains(/\.sql(\.gz|\.zst)?$/) { try checkEnd(of: name) }
            let output = "\(server.folder.path)/myloader.log"
            unlink(output)
            let options = [
                "--defaults-file=/dev/null", "--directory=\(path)", "--source-db=\(database)", "--socket=\(server.socketPath)",
                "--user=\(PrivateServer.user)", "--threads=\(ProcessInfo.processInfo.activeProcessorCount)",
            ]
            let process = try BoundProcess(loader, options, environment: server.program.environment, output: output)
            let exitCode = process.wait {}
            let errors = process.lastLines.filter { $0.contains("CRITICAL") || $0.contains("ERROR") }
            guard exitCode == 0, errors.isEmpty else {
                let reason = errors.first ?? process.lastLines.last ?? "exit code \(exitCode)"
                throw .unusable(
                    path, "cannot be loaded by myloader: \(reason.prefix(400))",
                    "if a view reads another database, add that with --database; use the myloader of the backup's mydumper")
            }
        }
    }

    /// myloader leaves out an incomplete last statement without a word.
    private func checkEnd(of name: String) throws(ToolError) {
        var last: [UInt8] = []
        do throws(ToolError) {
            var input = try ByteInput(path: "\(path)/\(name)", expands: true)
            if let size = input.size, size > 64 { _ = try input.skip(size - 64) }
            while case let count = try input.fill(atLeast: 1), count > 0 {
                last = Array((last + input.bytes(count).extracting(max(0, count - 8)..<count).array).suffix(8))
                _ = try input.skip(UInt64(count))
            }
        } catch { throw .unusable(path, "is damaged: \(error)", "use another backup") }
        guard last.last(where: { $0 > 0x20 }) == UInt8(ascii: ";") else {
            throw .unusable(path, "is cut off: \(name) does not end with a whole statement", "use another backup")
        }
    }
}
