import Common

/// Whether the GTIDs of a registered server show which rows it has.
///
/// Without `sync_binlog = 1` and `innodb_flush_log_at_trx_commit = 1`, a server can come back from a power cut with GTIDs whose rows it has lost.
/// It reports no error, and its settings may be the strict ones by then. So the log remembers the run in which they were not.
///
///     synced ──▶ unsynced(run) ──▶ synced       // it syncs again, or was shut down cleanly
///                unsynced(run) ──▶ suspect      // it has crashed; only a copy or a person ends this
package enum Durability: Hashable, Sendable {
    case synced
    case unsynced(ServerRun)
    case suspect

    /// Why a server is ``suspect``, as a clause.
    package static let suspicion: String = "it may be missing rows, because it crashed while running with non-durable settings"
}

/// The time from one start of a MySQL server to its end.
package struct ServerRun: Hashable, Sendable {
    /// Seconds since 1970 by the server's clock.
    package var startedAt: UInt64
    /// A binlog file of this run; empty if none is known.
    package var binlogFile: String

    package init(startedAt: UInt64, binlogFile: String) { (self.startedAt, self.binlogFile) = (startedAt, binlogFile) }
}

extension Durability {
    private enum Tag { static let startedAt: UInt16 = 1, binlogFile: UInt16 = 2 }

    /// Nil for ``synced``, and no fields for ``suspect``.
    func encoded() -> [UInt8]? {
        guard case .unsynced(let run) = self else { return self == .suspect ? [] : nil }
        var writer = TaggedFieldWriter()
        writer.field(Tag.startedAt, run.startedAt)
        writer.field(Tag.binlogFile, run.binlogFile)
        return writer.bytes
    }

    init(decoding bytes: RawSpan) throws(CodecError) {
        var run = ServerRun(startedAt: 0, binlogFile: "")
        var fields = TaggedFieldReader(bytes)
        while let value = try fields.next() {
            switch fields.tag {
            case Tag.startedAt: run.startedAt = try fields.integer(value)
            case Tag.binlogFile: run.binlogFile = value.string
            default: throw fields.unknownField()
            }
        }
        self = bytes.byteCount == 0 ? .suspect : .unsynced(run)
    }
}
