import BinlogInput
import Common

/// The format of events, from a FORMAT_DESCRIPTION.
final class FileFormat: Sendable {
    let description: FormatDescriptionEvent
    let serverID: UInt32
    let layout: EventLayout
    let isMariaDB: Bool
    /// Whether the server sets the flag of ``Referenced``.
    let flagsReferences: Bool
    /// The starts up to this FORMAT_DESCRIPTION.
    let starts: ServerStarts

    init(_ description: FormatDescriptionEvent, serverID: UInt32, starts: ServerStarts = ServerStarts()) {
        self.description = description
        self.serverID = serverID
        self.starts = starts
        layout = EventLayout(description)
        let version = ServerVersion(parsing: description.serverVersion)
        isMariaDB = version.isMariaDB
        flagsReferences = version.flagsReferences
    }

    /// The checksum at the end of events.
    var checksum: ChecksumAlgorithm { description.checksum ?? .none }
}
