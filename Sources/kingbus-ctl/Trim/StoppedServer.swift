import BinlogInput
import BinlogReader
import Common
import FoundationEssentials
import Glibc
import MySQLClient

/// The data directory of a MySQL server that does not run. As long as this object exists, the server cannot start.
final class StoppedServer {
    /// The most bytes of a small text file that are read.
    private static let maxTextBytes = 16 << 20

    let directory: String
    let serverUUID: String
    /// The open file `ibdata1`, with the lock that InnoDB takes when it starts.
    private let lock: Int32

    private init(_ directory: String, _ serverUUID: String, lock: Int32) {
        self.directory = directory
        self.serverUUID = serverUUID
        self.lock = lock
    }

    deinit { close(lock) }

    /// - Throws: ``ToolError`` if there is no server's data, or the server runs.
    static func open(_ directory: String) throws(ToolError) -> StoppedServer {
        let directory = directory.count > 1 && directory.hasSuffix("/") ? String(directory.dropLast()) : directory
        let identity = "\(directory)/auto.cnf"
        guard let uuid = serverUUID(in: try text(identity)) else {
            throw ToolError(.failure, file: identity, "the file has no server-uuid")
        }
        // InnoDB locks its first file while the server runs.
        let data = "\(directory)/ibdata1"
        let lock = Glibc.open(data, O_RDWR | O_CLOEXEC)
        guard lock >= 0 else { throw ToolError(.failure, file: data, "cannot open the file: \(String(cString: strerror(errno)))") }
        var whole = flock()
        whole.l_type = Int16(F_WRLCK)
        whole.l_whence = Int16(SEEK_SET)
        guard fcntl(lock, F_SETLK, &whole) == 0 else {
            close(lock)
            throw ToolError(.failure, file: data, "the server is running", hint: "run this command before mysqld starts; see rejoin.md")
        }
        return StoppedServer(directory, uuid, lock: lock)
    }

    /// The value of `server-uuid=…`; nil if there is none, or it is not a UUID.
    static func serverUUID(in text: String) -> String? {
        for line in text.split(whereSeparator: \.isNewline) {
            let parts = line.split(separator: "=", maxSplits: 1).map { $0.filter { $0 != " " && $0 != "\t" } }
            guard parts.count == 2, parts[0] == "server-uuid" || parts[0] == "server_uuid" else { continue }
            return try? SourceID(parsing: parts[1]).description
        }
        return nil
    }

    private static func text(_ path: String) throws(ToolError) -> String {
        var input = try ByteInput(path: path, readBytes: 4096)
        let wanted = Int(min(input.size ?? 0, UInt64(maxTextBytes)))
        let count = try input.fill(atLeast: wanted)
        let bytes = input.bytes(min(count, wanted))
        return bytes.string
    }

    /// Whether its saved settings have the mark of a bypass. The nodes may never have seen it.
    var hasBypassMark: Bool {
        get throws(ToolError) {
            let path = "\(directory)/mysqld-auto.cnf"
            return access(path, F_OK) == 0 ? try Self.text(path).contains(BypassMark.word) : false
        }
    }

    // MARK: - The binary log

    /// The path of the last file of the binary log.
    ///
    /// - Parameter index: the file of `--log-bin-index`; nil to look for it in the data directory.
    func lastBinlog(index: String?) throws(ToolError) -> String {
        if let index {
            guard let last = try lastFile(of: index) else { throw ToolError(.failure, file: index, "the index file lists no binlog") }
            return last
        }
        let names = (try? FileManager.default.contentsOfDirectory(atPath: directory)) ?? []
        var found: [String] = []
        var failure: ToolError?
        for name in names.sorted() where name.hasSuffix(".index") {
            do throws(ToolError) {
                guard let last = try lastFile(of: "\(directory)/\(name)") else { continue }
                // A relay log has an index, too.
                var scan = try BinlogScan(last)
                _ = try scan.next()
                if !scan.head.isRelayLog { found.append(last) }
            } catch { failure = error }
        }
        if found.isEmpty, let failure { throw failure }
        guard found.count == 1 else {
            throw ToolError(
                .failure, file: directory, found.isEmpty ? "no binlog was found" : "several sets of binlogs were found",
                hint: "specify the server's log_bin_index file with --log-bin-index")
        }
        return found[0]
    }

    private func lastFile(of index: String) throws(ToolError) -> String? {
        let line = try Self.text(index).split(whereSeparator: \.isNewline).last { !$0.allSatisfy(\.isWhitespace) }
        return line.map { $0.hasPrefix("/") ? String($0) : "\(directory)/\($0)" }
    }
}
