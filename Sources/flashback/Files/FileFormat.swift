import BinlogInput
import Common

/// The format of events, from a FORMAT_DESCRIPTION.
final class FileFormat: Sendable {
    let description: FormatDescriptionEvent
    let serverID: UInt32
    let layout: EventLayout
    let isMariaDB: Bool

    init(_ description: FormatDescriptionEvent, serverID: UInt32) {
        self.description = description
        self.serverID = serverID
        layout = EventLayout(description)
        isMariaDB = ServerVersion(parsing: description.serverVersion).isMariaDB
    }

    /// The checksum at the end of events.
    var checksum: ChecksumAlgorithm { description.checksum ?? .none }
}
