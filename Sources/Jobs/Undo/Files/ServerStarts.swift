import Common

/// One server between two of its starts. Only there does the number of a thread stand for one connection.
struct ThreadScope: Hashable {
    var serverID: UInt32 = 0
    /// How many starts of the server the inputs have shown before.
    var startCount = 0
}

/// The starts of servers that the FORMAT_DESCRIPTION events of the inputs show.
struct ServerStarts {
    private var counts: [UInt32: Int] = [:]
    private var last: (serverID: UInt32, version: String)?

    /// Takes the next FORMAT_DESCRIPTION.
    ///
    /// - Parameters:
    ///   - isInSegment: Whether it is in a node's log. That lacks the starts of a server while another one was the upstream.
    ///   - isFirst: Whether it is the first event of its file. That of a segment always claims a start.
    mutating func take(_ description: FormatDescriptionEvent, of serverID: UInt32, isInSegment: Bool, isFirst: Bool) {
        let isOtherUpstream = isInSegment && last.map { $0 != (serverID, description.serverVersion) } == true
        if isOtherUpstream || description.created != 0 && !(isInSegment && isFirst) { counts[serverID, default: 0] += 1 }
        last = (serverID, description.serverVersion)
    }

    /// The scope of the thread that wrote an event.
    func scope(of header: EventHeader) -> ThreadScope {
        ThreadScope(serverID: header.serverID, startCount: counts[header.serverID] ?? 0)
    }
}
