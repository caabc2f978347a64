import Common
import LogStore
import MySQLClient
import MySQLWire

/// The errant transactions of a former primary, saved as binlog files in this node's data directory before ``ErrantRollback`` changes the
/// server. `flashback` reads the files to roll the transactions back. They stay, so that an operator can inspect or apply them again.
struct ErrantCopy {
    /// Larger transactions are left to an operator, because their copy could fill the node's disk.
    private static let maxBytes = 1 << 30
    private static let chunkBytes = 1 << 20

    let gtids: GTIDSet
    let directory: String
    private(set) var files: [String] = []
    private(set) var outline = ErrantOutline()
    private let target: ServerTarget
    private let disk = RealFileSystem()

    /// Saves the transactions, and replaces an earlier copy of them.
    init(of gtids: GTIDSet, at target: ServerTarget) throws(ServerTaskError) {
        self.gtids = gtids
        self.target = target
        // The server may have other errant transactions later. So the directory's name contains the first GTID.
        let first = gtids.entries.first.flatMap { entry in entry.ranges.first.flatMap { GTID(tsid: entry.tsid, number: $0.lowerBound) } }
        directory = "\(target.tools.directory)/\(target.name)-\(first.map { "\($0)".replacing(":", with: "-") } ?? "")"
        do {
            let names = try save(gtids)
            for (path, name) in zip(files, names) {
                let file = try disk.openDecrypting(path)
                var offset: UInt64 = 0
                let reader = OutlineReader { buffer in
                    let count = try file.read(at: offset, into: buffer)
                    offset += UInt64(count)
                    return count
                }
                try reader.forEach { transaction in
                    outline.add(transaction, in: name)
                    return true
                }
            }
        } catch { throw failure(error) }
    }

    /// Completes "it is saved …".
    var place: String { target.tools.place(of: directory) }

    /// The ``files`` as a word of a shell.
    var inputs: String { "\(ShellText.word(directory))/surplus.[0-9]*" }

    /// The first transaction in the server's binlog that changes data after the first change of this copy; nil if there is none.
    func laterChange(besides ignored: GTIDSet) throws(ServerTaskError) -> GTID? {
        guard let start = outline.firstChange else { return nil }
        var found: GTID?
        do {
            let stream = try dump(start.file, from: start.offset)
            while found == nil, try stream.nextFile() != nil {
                try OutlineReader(read: stream.read).forEach { transaction in
                    if transaction.changesData, !ignored.contains(transaction.gtid) { found = transaction.gtid }
                    return found == nil
                }
            }
        } catch { throw failure(error) }
        return found
    }

    /// Adds the XA PREPARE for each saved XA COMMIT or XA ROLLBACK whose transaction was prepared earlier, because only that part has the
    /// rows. `names` are the server's binlog files, the oldest first. Returns the XID of an XA PREPARE that the server no longer has, if
    /// any.
    mutating func addPreparedXA(from names: [String]) throws(ServerTaskError) -> String? {
        guard let end = outline.firstChange, !outline.endedXIDs.isEmpty, let last = names.firstIndex(of: end.file) else { return nil }
        var prepared: [[UInt8]: GTID] = [:]
        do {
            for name in names[...last].reversed() where prepared.count < outline.endedXIDs.count {
                let stream = try dump(name, from: UInt64(BinlogMagic.plain.count))
                _ = try stream.nextFile()
                // An XID can be used again. Its last use before the errant transactions counts.
                var inFile: [[UInt8]: GTID] = [:]
                try OutlineReader(read: stream.read).forEach { transaction in
                    guard name != end.file || transaction.offset < end.offset else { return false }
                    if case .start(let xid) = transaction.xa, outline.endedXIDs.contains(xid) { inFile[xid] = transaction.gtid }
                    return true
                }
                prepared.merge(inFile) { newer, _ in newer }
            }
            if let missing = outline.endedXIDs.first(where: { prepared[$0] == nil }) { return String(decoding: missing, as: UTF8.self) }
            _ = try save(prepared.values.reduce(into: gtids) { $0.insert($1) })
        } catch { throw failure(error) }
        return nil
    }

    private func dump(_ file: String, from offset: UInt64) throws(ClientError) -> DumpStream {
        let connection = try MySQLConnection(to: target.url, password: target.password)
        target.tools.stopper.watch(connection)
        try target.checkIdentity(of: connection)
        return try DumpStream(DumpRequest(.file(file, position: offset), follows: false), on: connection)
    }

    /// Downloads the transactions into ``files``, and returns the server's name of each file.
    private mutating func save(_ wanted: GTIDSet) throws -> [String] {
        for path in [target.tools.directory, directory] { try disk.createDirectory(path) }
        let binlog = try ServerBinlog(
            at: target.url, password: target.password, wanted: .init(included: wanted), follows: false, stopper: target.tools.stopper)
        try target.checkIdentity(binlog.serverIdentity, at: target.name)
        let buffer = UnsafeMutableRawBufferPointer.allocate(byteCount: Self.chunkBytes, alignment: 16)
        defer { buffer.deallocate() }
        files = []
        var names: [String] = []
        var byteCount = 0
        while let name = try binlog.nextFile()?.file {
            // Do not use the server's names of its files: such a name could lead out of the directory.
            let path = "\(directory)/surplus.\(String(1_000_001 + files.count).dropFirst())"
            try target.tools.save(path) { [server = target.name] file in
                var offset: UInt64 = 0
                while case let count = try binlog.read(into: buffer), count > 0 {
                    byteCount += count
                    guard byteCount <= Self.maxBytes else {
                        throw HoldReason(server: server).needsReclone("they exceed \(Self.maxBytes >> 30) GiB", savedAt: nil)
                    }
                    try file.writeFully(Array(buffer[..<count]), at: offset)
                    offset += UInt64(count)
                }
            }
            files.append(path)
            names.append(name)
        }
        return names
    }

    private func failure(_ error: any Error) -> ServerTaskError {
        switch error {
        case let error as ServerTaskError: error
        case let error as ClientError where error.code == .server(.fatalErrorReadingBinlog):
            HoldReason(server: target.name).failed("its binlog cannot be read: \(error.reason)", savedAt: nil)
        case let error as ClientError: ServerTaskError(reason: "its binlog cannot be read: \(error.reason)")
        case let error as CodecError: HoldReason(server: target.name).needsReclone("its binlog is corrupt: \(error.reason)", savedAt: nil)
        default: ServerTaskError(reason: "failed to save its errant transactions \(place): \(error)")
        }
    }
}
