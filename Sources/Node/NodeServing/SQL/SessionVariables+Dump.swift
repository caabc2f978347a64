import Common
import MySQLWire

/// What a client has announced in user variables before its dump command. Newer servers set each under two names, and the newer one counts.
extension SessionVariables {
    enum AnnouncedChecksum: Hashable, Sendable {
        /// The client announced nothing: it cannot read events that end with checksums.
        case unaware
        /// The client knows checksums. Any text but CRC32 counts as this, as in MySQL; some clients send 'ALL'.
        case none
        case crc32
    }

    private func announced(_ names: String...) -> SQLValue? {
        names.lazy.map(userVariable).first { $0 != .null }
    }

    /// Nanoseconds between heartbeats; 0 turns them off, and nil means that the client announced nothing.
    var heartbeatPeriodNanoseconds: UInt64? {
        announced("source_heartbeat_period", "master_heartbeat_period")?.unsignedInteger
    }

    /// The dump ends if its reader accepts no data for this many seconds. The limits and the default are MySQL's.
    var writeTimeoutSeconds: Int64 {
        min(max(systemVariable("net_write_timeout")?.unsignedInteger.map { Int64(clamping: $0) } ?? 60, 1), 31_536_000)
    }

    var announcedChecksum: AnnouncedChecksum {
        guard let text = announced("source_binlog_checksum", "master_binlog_checksum")?.text else { return .unaware }
        return text.uppercased() == "CRC32" ? .crc32 : .none
    }

    /// The replica's server_uuid as it wrote it, truncated to the length of one: it appears in the log and in status answers.
    var replicaUUID: String? {
        guard let text = announced("replica_uuid", "slave_uuid")?.text else { return nil }
        return String(decoding: text.utf8.prefix(SourceID.textByteCount), as: UTF8.self)
    }

    /// MySQL sets it since 8.0.26, together with the older name.
    private var hasNewSemiSyncName: Bool { userVariable("rpl_semi_sync_replica").truth ?? false }

    /// Whether the client wants a semi-synchronous dump. One of the two names is enough.
    var isSemiSyncReplica: Bool { hasNewSemiSyncName || userVariable("rpl_semi_sync_slave").truth ?? false }

    /// If packets are compressed: the number that a semi-synchronous replica expects of the next compressed packet after it has sent an
    /// ACK.
    ///
    /// Sources: `slaveReply` in MySQL's `semisync_replica.cc`, which resets the count since 8.0.26, and in MariaDB's `semisync_slave.cc`.
    var compressedSequenceAfterRequest: UInt8 { hasNewSemiSyncName ? 0 : SemiSyncEventPrefix.sequenceAfterRequest }
}
