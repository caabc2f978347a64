import BinlogInput
import ClusterAPI
import Common

/// A backup, for people and as `--output json` prints it.
struct BackupReport: Codable, Hashable {
    var path: String
    var kind: String
    var gtidSet: String
    /// The commit time of its last transaction, or of the next one if that is purged, in microseconds since 1970. The times inside of
    /// backups have no zone.
    @Nullable var microseconds: UInt64?

    enum CodingKeys: String, CodingKey {
        case path, kind, microseconds
        case gtidSet = "gtid_set"
    }

    init(_ replay: BackupReplay) async throws(ToolError) {
        let cut = try await replay.log.cut(after: replay.gtids.union(replay.log.facts.purged)).answer
        (path, kind, gtidSet) = (replay.path, replay.backup.kind, replay.gtids.compactText)
        _microseconds = Nullable(wrappedValue: (cut.previous ?? cut.transaction)?.microseconds)
    }

    func text(in zone: Zone) -> String {
        "The backup is \(kind)\(microseconds.map { " with the data of \(zone.text(microseconds: $0))" } ?? "")."
    }
}
