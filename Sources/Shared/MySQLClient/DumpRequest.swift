import Common
import MySQLWire

/// Which part of a server's binlog to send, and how.
package struct DumpRequest: Hashable, Sendable {
    /// The beginning of the dump.
    package enum Start: Hashable, Sendable {
        /// An event at this offset of a file; the first event is at 4. An empty name is the server's first file.
        case file(String, position: UInt64)
        /// All transactions that are not in the set. For MySQL with gtid_mode=ON, and Kingbus.
        case gtids(lacking: GTIDSet)
        /// The transactions after these. For MariaDB.
        case mariaDB(behind: MariaDBGTIDPosition)
    }

    package var start: Start
    /// Whether to wait for more at the end of the last file.
    package var follows: Bool
    /// The server id of the dump. A server ends an older dump with the same number. The default is therefore a random number from the upper
    /// half; a dump that does not follow has none, like mysqlbinlog.
    package var serverID: UInt32
    /// The interval of heartbeats from an idle server. If nothing comes for ``silentHeartbeats`` intervals, the dump ends.
    package var heartbeatMilliseconds: UInt64 = 10_000

    static let silentHeartbeats: UInt64 = 4
    static var randomServerID: UInt32 { .random(in: 1 << 31...UInt32.max - 1) }

    package init(_ start: Start, follows: Bool, serverID: UInt32? = nil) {
        self.start = start
        self.follows = follows
        self.serverID = serverID ?? (follows ? Self.randomServerID : 0)
    }

    /// The same bit asks MySQL for heartbeats with 64-bit positions, and MariaDB for ANNOTATE_ROWS events.
    private var flags: BinlogDumpFlags { follows ? [.heartbeatV2] : [.heartbeatV2, .nonBlocking] }

    /// The command that begins the dump.
    ///
    /// - Throws: `unsupported` if the position does not fit into the protocol.
    var command: ClientCommand {
        get throws(CodecError) {
            switch start {
            case .file(let name, let position):
                guard let position = UInt32(exactly: position) else {
                    throw CodecError(.unsupported, at: 0, "a binlog dump cannot start at \(position): the protocol has 32-bit positions")
                }
                return .binlogDump(BinlogDumpCommand(position: position, flags: flags, serverID: serverID, file: Array(name.utf8)))
            case .gtids(let held):
                return .binlogDumpGTID(
                    BinlogDumpGTIDCommand(flags: flags.union(.throughGTID), serverID: serverID, encodedGTIDSet: held.encoded()))
            case .mariaDB:
                let position = UInt32(BinlogDumpGTIDCommand.firstEventPosition)
                return .binlogDump(BinlogDumpCommand(position: position, flags: flags, serverID: serverID, file: []))
            }
        }
    }
}

/// A position in a server's binlog files.
package struct BinlogPosition: Hashable, Sendable {
    package var file: String
    /// The offset in the file.
    package var offset: UInt64

    package init(file: String, offset: UInt64) {
        self.file = file
        self.offset = offset
    }
}
