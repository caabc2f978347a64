import BinlogReader
import Common
import LogFormat
import MySQLClient
import MySQLWire

/// The binlog files of a server. Each question has a connection of its own, because a dump uses its connection up.
package struct BinlogServer {
    /// What the first events of a file show.
    package struct Head {
        /// The header of its FORMAT_DESCRIPTION event, which has the time at which the file was begun.
        package var format: EventHeader?
        /// What was executed before the file, on MySQL and on MariaDB.
        package var previous: GTIDSet = GTIDSet()
        package var position: MariaDBGTIDPosition = MariaDBGTIDPosition()
        /// MariaDB's last transaction of each server in each domain.
        package var state: [MariaDBGTID] = []
        /// The file's name.
        package var name: String = ""
    }

    private final class Source: ByteSource {
        private let stream: DumpStream

        init(_ stream: DumpStream) { self.stream = stream }

        func read(at offset: UInt64, into space: UnsafeMutableRawBufferPointer) throws(ToolError) -> Int {
            do throws(ClientError) { return try stream.read(into: space) } catch { throw ToolError(error) }
        }
    }

    /// A replica logs the commit times of its source, whose clock may be ahead.
    private static let clockMarginSeconds: UInt64 = 60

    private static let briefBufferBytes = 128 << 10
    private static let sinceBound: String = "+since="

    private let credentials: Credentials
    private let tool: String

    /// - Parameter tool: the program's name, which the server shows.
    package init(_ credentials: Credentials, tool: String) { (self.credentials, self.tool) = (credentials, tool) }

    /// `mysql://host:port`. Messages name a file after it.
    package var address: String { "mysql://\(HostPort(host: credentials.url.host, port: credentials.url.port))" }

    /// The user whose dumps a node begins at a time, which is in seconds since 1970.
    package static func user(_ name: String, since seconds: UInt64) -> String { name + sinceBound + CompactTime.text(seconds) }

    /// Whether an input is a node with such a user.
    static func startsAtTime(_ input: String) -> Bool {
        MySQLURL.isURL(input) && (try? MySQLURL(parsing: input))?.user.contains(sinceBound) == true
    }

    /// Whether the node chooses the beginning of a dump.
    var startsAtTime: Bool { credentials.url.user.contains(Self.sinceBound) }

    private func connect(isBrief: Bool = false) throws(ToolError) -> MySQLSession {
        var options = MySQLConnection.Options()
        options.programName = tool
        if isBrief { options.receiveBufferBytes = Self.briefBufferBytes }
        return try MySQLSession(to: credentials.url, password: credentials.password, profile: .serverDefaults, options: options)
    }

    /// The files, the oldest one first. This needs the privilege REPLICATION CLIENT.
    package func files() throws(ToolError) -> [(name: String, byteCount: UInt64)] {
        let list = try connect().query("SHOW BINARY LOGS")
        return list.rows.indices.map { (list.text(row: $0, column: 0) ?? "", list.text(row: $0, column: 1).flatMap { UInt64($0) } ?? 0) }
    }

    /// Reads events up to the end of the binlog. This needs the privilege REPLICATION SLAVE.
    ///
    /// - Parameters:
    ///   - isBrief: whether only the first events are wanted.
    ///   - take: gets each event with the name of its file. It must finish the event, and returns whether to go on.
    package func read(
        from start: DumpRequest.Start, isBrief: Bool = false, _ take: (EventHeader, inout FileWalk, _ file: String) throws -> Bool
    ) throws(ToolError) {
        do {
            let stream = try DumpStream(DumpRequest(start, follows: false), on: try connect(isBrief: isBrief).connection)
            while let file = try stream.nextFile()?.file {
                let input = ByteInput(path: "\(address)/\(file)", source: Source(stream), hasGaps: true)
                var walk = FileWalk(reader: try EventReader(input), bounds: nil)
                while let header = try walk.reader.next() {
                    _ = try walk.place(header)
                    guard try take(header, &walk, file) else { return }
                }
            }
        } catch let error as ClientError {
            throw ToolError(error)
        } catch { throw error as? ToolError ?? ToolError(.damaged, file: address, "\(error)") }
    }

    /// Reads the first events of a file; of the oldest one if the name is empty.
    package func head(of file: String) throws(ToolError) -> Head {
        var head = Head()
        try read(from: .beginning(of: file), isBrief: true) { header, walk, name in
            let checksum = walk.reader.checksum
            head.name = name
            switch header.type {
            case .formatDescription: head.format = header
            case .previousGTIDs:
                try walk.loadWhole()
                head.previous = try PreviousGTIDsEvent(decoding: walk.reader.head, checksum: checksum).gtidSet()
                return false
            case .gtidList:
                try walk.loadWhole()
                let list = try GTIDListEvent(decoding: walk.reader.head, checksum: checksum)
                head.position = list.position
                for index in 0..<list.count { head.state.append(list[index]) }
                return false
            // MariaDB's START_ENCRYPTION event is before its list.
            default: if walk.eventCount > 3 { return false }
            }
            try walk.reader.finish(verifying: false)
            return true
        }
        return head
    }

    /// The place of the last file whose head meets a condition; 0 if there is none. All files before that one must meet it, too.
    package func lastFile(of names: [String], where isEarly: (Head) -> Bool) throws(ToolError) -> Int {
        var (low, high) = (0, names.count - 1)
        while low < high {
            let middle = (low + high + 1) / 2
            if isEarly(try head(of: names[middle])) { low = middle } else { high = middle - 1 }
        }
        return low
    }

    /// The place of the last file before which a filter selects nothing; 0 if that is not known.
    package func firstFile(of names: [String], selectedBy filter: TransactionFilter) -> Int {
        // The reading itself reports errors.
        startsAtTime ? 0 : (try? lastFile(of: names) { Self.hasNothingSelected(before: $0, filter) }) ?? 0
    }

    private static func hasNothingSelected(before head: Head, _ filter: TransactionFilter) -> Bool {
        if let since = filter.since, let time = head.format?.timestamp, UInt64(time) + clockMarginSeconds < since / 1_000_000 {
            return true
        }
        if let wanted = filter.included, !wanted.isEmpty { return wanted.intersection(head.previous).isEmpty }
        guard let wanted = filter.includedMariaDB, !wanted.isEmpty else { return false }
        let earlier = head.state.map { "\($0.domain)-\($0.server)-1:\($0.sequence)" }.joined(separator: ",")
        return (try? MariaDBGTIDSet(parsing: earlier)).map { wanted.subtracting($0) == wanted } ?? false
    }
}

extension DumpRequest.Start {
    /// The first event of a file; of the oldest one if the name is empty.
    package static func beginning(of file: String) -> Self { .file(file, position: UInt64(BinlogMagic.byteCount)) }
}
