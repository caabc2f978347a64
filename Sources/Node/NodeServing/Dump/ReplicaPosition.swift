import Common
import NodeBase

/// The reader's own count of its position in the upstream's files, and the events that correct this count.
///
/// A reader takes a file's name and a position from a ROTATE event. It then adds the length of each event that it receives. A heartbeat
/// moves it forward over events that it was not sent, and stops a replica for good if it names an earlier place than the replica's own.
struct ReplicaPosition {
    /// Empty before the first ROTATE event.
    var file: [UInt8] = []
    var offset: UInt64
    /// By how many bytes the reader's count is above ``offset``, because it got expanded transactions. Negative if it is below.
    var excessBytes: Int64 = 0
    /// If the last event was the upstream's own ROTATE: the position to which it has moved the reader.
    var rotatedTo: UpstreamPosition?
    /// The checksum that the reader expects at the end of events. At first, it is the one that the reader announced; later, that of the last
    /// FORMAT_DESCRIPTION that it was sent. A ROTATE or heartbeat with another checksum stops a replica for good.
    var checksum: ChecksumAlgorithm
    /// The `server_id` of Kingbus.
    let serverID: UInt32
    private let wantsHeartbeatV2: Bool
    /// See ``ReplicaRequest/typedName``.
    private let firstFile: (listed: [UInt8]?, typed: [UInt8]?)

    /// - Parameter offset: a place in the file that the reader asks for.
    init(_ request: ReplicaRequest, offset: UInt64, serverID: UInt32) {
        self.offset = offset
        self.serverID = serverID
        checksum = request.announcedChecksum == .crc32 ? .crc32 : .none
        wantsHeartbeatV2 = request.wantsHeartbeatV2
        firstFile = (request.place?.file, request.typedName)
    }

    var place: UpstreamPosition { UpstreamPosition(file: file, offset: offset) }

    /// The ROTATE event that leads the reader to this position.
    var rotate: [UInt8] {
        var event: [UInt8] = []
        let name = file == firstFile.listed ? firstFile.typed ?? file : file
        RotateEvent.encode(fileName: name, position: offset, in: .artificial(serverID: serverID, checksum: checksum), into: &event)
        return event
    }

    /// Whether a heartbeat can name this position. The first version of the event has 32 bits for it.
    var fitsHeartbeat: Bool { wantsHeartbeatV2 || offset <= UInt32.max }

    var heartbeat: [UInt8] {
        let place = rotatedTo ?? place
        var event: [UInt8] = []
        if wantsHeartbeatV2 {
            HeartbeatEvent.encodeV2(fileName: place.file, position: place.offset, serverID: serverID, checksum: checksum, into: &event)
        } else {
            HeartbeatEvent.encode(fileName: place.file, position: place.offset, serverID: serverID, checksum: checksum, into: &event)
        }
        return event
    }
}
