import Common
import MySQLWire
import NodeBase

/// Why a dump cannot begin or continue, as an error for its reader.
struct DumpFailure: Error, CustomStringConvertible {
    var packet: ErrorPacket
    /// Transactions that the reader needs and the log no longer has.
    private(set) var missing = GTIDSet()

    init(packet: ErrorPacket) { self.packet = packet }

    var description: String { "\(packet.code.rawValue) \(packet.message)" }

    var isUnknownFile: Bool { packet == Self.unknownFile.packet }

    /// Whether the same request may succeed later, or at another node.
    var isTemporary: Bool { packet.code == .serverShutdown }

    /// The reason in the list of refused readers. It names only as many missing transactions as a person reads.
    var summary: String {
        guard !missing.isEmpty else { return packet.message }
        return "it requires transactions that have been purged: \(missing.text(upTo: Self.maxSummaryBytes))"
    }

    private static let maxSummaryBytes = 200

    /// Error 1236, which stops a replica's receiver with the message.
    static func fatal(_ message: String) -> DumpFailure { DumpFailure(packet: ErrorPacket(.fatalErrorReadingBinlog, message)) }

    /// MySQL's ER_SOURCE_HAS_PURGED_REQUIRED_GTIDS. Replicas and operators recognise the case by this wording.
    ///
    /// - Parameters:
    ///   - missing: what the reader needs and the log no longer has.
    ///   - held: what the reader has.
    static func purged(_ missing: GTIDSet, held: GTIDSet) -> DumpFailure {
        let sets = (held: held.text(upTo: maxNamesBytes), missing: missing.text(upTo: maxNamesBytes))
        let names = "The GTID set sent by the replica is '\(sets.held)', and the missing transactions are '\(sets.missing)'"
        let isShort = names.utf8.count <= maxNamesBytes
        var failure = fatal(
            "Cannot replicate because the source purged required binary logs. Replicate the missing transactions from elsewhere, or "
                + "provision a new replica from backup. Consider increasing the source's binary log expiration period. "
                + (isShort ? names : "To find the missing transactions, see the source's error log or the manual for GTID_SUBTRACT."))
        failure.missing = missing
        return failure
    }

    /// A registered server without syncs has lost GTIDs from the middle of its set.
    static func holes(_ holes: GTIDSet) -> DumpFailure {
        fatal(
            "The replica lost the GTIDs \(holes.text(upTo: maxSummaryBytes)) in a crash, but has later ones. Reapplying the lost "
                + "transactions could overwrite newer data. See kingbus-ctl status.")
    }

    /// A registered server would skip its next transaction. See ``OwnTransactionGuard``.
    static func ownServerID(_ serverID: UInt32, of gtid: GTID) -> DumpFailure {
        fatal(
            "The replica would skip the transaction \(gtid), which carries its own server_id \(serverID). If it was restored from an "
                + "older copy, Kingbus lets it catch up automatically, except during maintenance. See kingbus-ctl status.")
    }

    /// A registered server lacks a transaction that it committed itself, and has later ones.
    static func skipped(_ gtid: GTID, later: GTIDSet) -> DumpFailure {
        fatal(
            "The replica is missing its own transaction \(gtid), but has later ones: \(later.text(upTo: maxSummaryBytes)). "
                + "Applying it now could overwrite newer data.")
    }

    /// The reader has transactions that only the cluster from before a recovery had.
    static func abandoned(_ gtids: GTIDSet) -> DumpFailure {
        fatal(
            "The client has transactions that were abandoned in a recovery of the cluster, so its data differs from the primary's. "
                + "Restore its data from the primary. The transactions are: \(gtids.text(upTo: maxSummaryBytes))")
    }

    /// A bounded reader is past the end of its dump.
    ///
    /// - Parameter end: the transaction before which the dump ends.
    static func pastEnd(_ end: GTID) -> DumpFailure {
        fatal(
            "The user name (+until or +before) stops this binlog dump before \(end), but the client already has or is past that GTID.")
    }

    /// The log's first file lacks the events that the reader asks for.
    static func beforeLog(_ start: UpstreamPosition) -> DumpFailure {
        fatal(
            "\(unknownFile.packet.message); the log starts in '\(String(decoding: start.file, as: UTF8.self))' at position \(start.offset)")
    }

    /// A replica shows about a thousand bytes of an error.
    private static let maxNamesBytes = 600

    /// A reader that does not know checksums would treat them as data.
    static let checksums = fatal("Replica can not handle replication events with the checksum that source is configured to log")
    static let positionTooLow = fatal("Client requested source to start replication from position < 4")
    static let positionTooHigh = fatal("Client requested source to start replication from position > file size")
    static let insideEvent = fatal(
        "binlog truncated in the middle of event; the requested position is not the start of an event")
    /// A replica stops at this error. Otherwise two replicas with the same identity would end each other's dumps forever.
    static let replaced = fatal("A replica with the same server_uuid/server_id as this replica has connected to the source")
    static let hasErrantTransactions = fatal(
        "This former primary has transactions that the cluster does not have. They must be rolled back before it can replicate.")
    static let hasCoveredRows = fatal("This server has transactions that were rolled back on another server. See kingbus-ctl status.")
    /// The leader ends this within seconds if the replica lacks the original transactions.
    static let unchecked = elsewhere(
        "This server may have transactions that were rolled back on another server, and Kingbus has yet to check it.")
    static let uncompared = elsewhere("The cluster was recovered, and has yet to compare this server with its log.")
    static let recovered = elsewhere("The cluster has completed its recovery, and must check the client's GTIDs; connect again.")
    static let unknownFile = fatal("Could not find first log file name in binary log index file")
    /// Expanded events have other lengths than the file's. A reader that adds them up would save a wrong position, and later continue
    /// there.
    static let expandedByPosition = fatal(
        "Kingbus decompresses transactions for this consumer, so it must use GTIDs (SOURCE_AUTO_POSITION=1), not file and position."
    )
    /// The log has reached the place that the reader waited for, and no event begins there. The place may still be valid: the next request
    /// finds out, with the files that exist now.
    static let passed = elsewhere("The events after the requested position have just arrived; try again.")
    static let gap = elsewhere(
        "This node is missing the next events, because the cluster has purged them in the meantime; connect to another node.")
    static let behind = elsewhere(
        "This node does not have the requested position yet, and cannot verify that it exists; connect to another node.")
    static let unreadable = elsewhere("This node cannot read its log at that position; connect to another node, or try again.")
    static let isolated = elsewhere(
        "This node cannot reach a cluster leader, and has no new events for the replica; connect to another node.")
    static let clusterReplaced = elsewhere("A recovery has replaced the cluster of this node; connect to a node of the new cluster.")
    static let tooManyArchiveDumps = elsewhere(
        "This node already serves \(ArchiveDumpLimiter.maxDumps) binlog dumps from the archive; connect to another node, or try again.")
    static let empty = elsewhere("Kingbus has received nothing from its upstream yet; try again later.")

    /// The store may answer later, or at another node.
    static func archiveUnavailable(_ reason: String) -> DumpFailure {
        elsewhere("This node cannot read the archive now; connect to another node, or try again. Reason: \(reason)")
    }

    /// An object is missing or damaged. It is the same at all nodes, and nothing may be skipped.
    static func archiveDamaged(_ reason: String) -> DumpFailure { fatal("Cannot read the next events from the archive: \(reason)") }

    /// Error 1053. A replica treats it like a lost connection: it connects to the next of its sources, or tries again if there is only one.
    /// At error 1236 it would stop for good, and at most others it would continue to try here. For other readers, see
    /// ``ReplicaRequest/gets(_:)``.
    static func elsewhere(_ message: String) -> DumpFailure { DumpFailure(packet: ErrorPacket(.serverShutdown, message)) }
}
