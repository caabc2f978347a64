import Common
import MySQLWire
import NodeBase

/// What a replica or another reader asks for, in either of MySQL's two ways.
struct ReplicaRequest: Sendable {
    enum Start: Sendable {
        /// Everything that this set lacks.
        case gtids(GTIDSet)
        /// Everything from here on. An empty file name means the oldest file.
        case position(UpstreamPosition)
    }

    var start: Start
    /// Where a dump by GTID begins, if the reader names a file. As with MySQL, it then gets what it lacks from there on, and nothing checks
    /// whether it lacks purged transactions.
    var firstPlace: UpstreamPosition?
    var serverID: UInt32
    /// Whether the dump ends with an EOF packet at the end of the log.
    var isNonBlocking: Bool
    var wantsHeartbeatV2: Bool
    /// What the reader announced about checksums. Events are sent as they are stored in any case.
    var announcedChecksum: SessionVariables.AnnouncedChecksum
    /// Whether compressed transactions are replaced with their events.
    var expandsPayloads = false
    /// Whether the reader has asked for semi-synchronous replication. Then ``SemiSyncEventPrefix`` comes with each event.
    var isSemiSync = false
    /// If packets are compressed: the number of the first compressed packet after one that asks for an ACK.
    var compressedSequenceAfterRequest = SemiSyncEventPrefix.sequenceAfterRequest
    /// Nil for no heartbeats.
    var heartbeatNanoseconds: UInt64?
    /// The dump ends if the reader accepts no data for this long.
    var writeTimeoutSeconds: Int64 = 60
    /// Empty for tools.
    var replicaUUID: String
    /// Nil unless the login is bounded.
    var bounds: DumpBounds?
    /// Whether the reader has sent COM_REGISTER_SLAVE.
    var isRegistered: Bool = false
    /// Whether its login had connection attributes.
    var hasAttributes: Bool = false
    /// Whether the reader has named its first file in a way that only nodes know; see ``AmbiguousPosition``.
    var hasNodesName: Bool = false
    /// The reader's own name of its first file, if it must get that name back. `mysqlbinlog` ends without an error at any other one.
    var typedName: [UInt8]?
    /// Set if only the present upstream knows whether the place is one of its own.
    var uncheckedPosition: AmbiguousPosition?
    /// Whether the reader must connect again before it gets the first transaction of a generation.
    var isCheckPostponed: Bool = false
    /// The first transactions of the generations that this node knew when it checked the reader; nil if the reader needs no check.
    var knownGenerations: GTIDSet?

    /// Whether a FORMAT_DESCRIPTION must follow a ROTATE inside a file, too.
    ///
    /// Replicas of MariaDB and MySQL 5.7 forget the format at a ROTATE. But `mysqlbinlog --raw`, which asks for a place and does not
    /// register, begins its copy of the file again at each FORMAT_DESCRIPTION.
    var needsFormatAfterRotate: Bool { place == nil || isRegistered }

    /// Whether the reader may begin with a file of which the log lacks the first transactions.
    ///
    /// canal's first start reads the current file from its beginning, only to find its last transaction. Other readers would silently lack
    /// rows. canal sends no connection attributes; replicas, `mysqlbinlog`, go-mysql and PyMySQL do.
    var takesPartOfFile: Bool { !hasAttributes && !wantsHeartbeatV2 }

    /// The place that the reader asked for, in either way; nil if it asked only by GTID.
    var place: UpstreamPosition? {
        if case .position(let place) = start { place } else { firstPlace }
    }

    /// The transactions that the reader has; nil if it asks by position.
    var held: GTIDSet? {
        if case .gtids(let held) = start { held } else { nil }
    }

    /// Whether the reader is asked to acknowledge transactions.
    ///
    /// This is of no use if it only reads up to the end of the log. If compressed transactions are expanded, its ACKs would name positions
    /// that no event has.
    var asksForACKs: Bool { isSemiSync && !isNonBlocking && !expandsPayloads }

    /// Whether the reader is sent the error. If not, only its connection is closed.
    ///
    /// All readers connect again after a lost connection, but go-mysql and others end at any error. So a temporary one is only sent to
    /// readers that ask as MySQL's replica does, and to those that end with the log: they must not take the close for that end.
    func gets(_ failure: DumpFailure) -> Bool {
        !failure.isTemporary || isNonBlocking || (wantsHeartbeatV2 && announcedChecksum == .crc32)
    }
}
