import LogFormat
import NodeConsensus

/// A reader, consumer, member, archive or backup that still needs a part of the log, and how much of the log may be kept for it.
/// The leader collects the holders before it purges segments.
package struct LogHolder: Hashable, Sendable {
    /// The most bytes of the log that are kept, in addition to what the retention settings keep, for each connected reader, for each member
    /// that lags, and for each consumer without its own `hold_bytes`. With this limit, a reader that is stuck cannot fill the disk.
    package static let defaultMaxBytes: UInt64 = 10 << 30

    package enum Kind: String, Codable, Hashable, Sendable, CaseIterable {
        /// A replica or tool that is connected to the node of this name.
        case reader
        /// A named consumer, connected or not.
        case consumer
        /// A member of the cluster that does not have the rest of the log yet.
        case member
        /// The archive, which does not have the rest of the log yet, or has lost a segment of it.
        case archive
        /// A backup that a restore drill has verified.
        case backup
        /// A running `restore` or `pitr`.
        case recovery
    }

    package var kind: Kind
    package var name: String
    /// The holder needs the segment with this entry, and all later ones.
    package var neededIndex: UInt64
    /// How many bytes may be kept for it, in addition to what would be kept without it.
    package var maxBytes: UInt64

    package init(kind: Kind, name: String, neededIndex: UInt64, maxBytes: UInt64) {
        self.kind = kind
        self.name = name
        self.neededIndex = neededIndex
        self.maxBytes = maxBytes
    }
}

extension LogHolder {
    /// The archive as a holder. It has no size limit, unless an operator accepts a gap in the archive.
    package init(archiveNeeding index: UInt64, acceptsGap: Bool) {
        self.init(kind: .archive, name: "archive", neededIndex: index, maxBytes: acceptsGap ? 0 : .max)
    }

    /// The oldest verified backup, for a purge that an operator requests. Nil if there is none, or if it needs more than `parts` have.
    /// - Parameter isForced: whether the operator gives the backup up.
    package init?(backupOf drill: DrillRecord, in parts: [LogPart], isForced: Bool) {
        guard let needed = parts.firstNeeded(by: drill) else { return nil }
        self.init(kind: .backup, name: needed.backup, neededIndex: parts[needed.place].firstIndex, maxBytes: isForced ? 0 : .max)
    }

    /// The `restore` and `pitr` commands that run at `now`, in seconds since 1970.
    /// - Parameter isForced: whether an operator gives them up, or a disk is nearly full.
    package static func recoveries(_ holds: [RecoveryHold], at now: UInt64, isForced: Bool) -> [LogHolder] {
        holds.filter { $0.until > now }.map {
            LogHolder(kind: .recovery, name: $0.name, neededIndex: $0.neededIndex, maxBytes: isForced ? 0 : .max)
        }
    }
}
