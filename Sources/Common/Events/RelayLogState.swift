/// Follows transactions from one relay log to the next.
///
/// A source never divides a transaction between two files, but a replica does: MariaDB if the relay log is full, and all servers after
/// FLUSH RELAY LOGS or a new connection. The next file begins with FORMAT_DESCRIPTION events, which ``TransactionBoundary`` takes for the
/// end of the transaction. So ask ``role(of:head:checksum:after:)`` first, and keep this value and the boundary for the next file.
///
/// The events of a relay log have the positions of the source's file. These show whether events are missing between two relay logs.
package struct RelayLogState: Sendable {
    /// What to do with an event.
    package enum Role: Sendable {
        /// Give it to the boundary.
        case usual
        /// It does not belong to a transaction, and does not end the open one.
        case outside
        /// The open transaction continues with it after a FORMAT_DESCRIPTION. Give it to the boundary.
        case resumes
        /// The open transaction does not continue. Reset the boundary, and ask again.
        case interrupts
        /// It belongs to a transaction whose beginning was not read.
        case lacksBeginning
    }

    /// Whether the current file is a relay log.
    package private(set) var isRelayLog = false
    /// Whether each transaction of the source begins with a GTID event.
    private var hasGTIDEvents = false
    /// Whether no event of a transaction came after the last FORMAT_DESCRIPTION.
    private var isAfterFormat = false
    private var lacksBeginning = false
    /// The position in the source's file after the last event of a transaction; 0 if the source does not write positions.
    private var end: UInt32 = 0
    /// The name of the next relay log, from the last event of the current one.
    private var nextFile: String?
    /// Whether each file since the last event of a transaction had the name that the file before it gave.
    private var hasNamedFiles = true

    package init() {}

    /// Begins a file.
    package mutating func begin(_ path: String) {
        // The name of a compressed file has an ending.
        let isNamed = nextFile.map { path.split(separator: "/").last?.hasPrefix($0) == true } ?? false
        hasNamedFiles = hasNamedFiles && isNamed
        nextFile = nil
    }

    /// Takes a FORMAT_DESCRIPTION, before its role is asked.
    ///
    /// - Parameter isFirst: whether it is the first event of its file. The replica wrote that one, and the source wrote the others.
    package mutating func take(_ format: FormatDescriptionEvent, _ header: EventHeader, isFirst: Bool) {
        if isFirst { isRelayLog = header.flags.contains(.relayLog) }
        guard isRelayLog else { return }
        let version = ServerVersion(parsing: format.serverVersion)
        hasGTIDEvents = version.isMariaDB ? version >= ServerVersion(10, 0, 2) : version >= ServerVersion(5, 7, 6)
        isAfterFormat = true
    }

    /// Notes that a whole transaction was read without asking for the roles of its events.
    package mutating func passTransaction() { (isAfterFormat, lacksBeginning) = (false, false) }

    /// Takes the next event.
    ///
    /// - Parameters:
    ///   - head: As for ``TransactionBoundary/consume(_:head:checksum:)``.
    ///   - boundary: Its state before the event.
    package mutating func role(
        of header: EventHeader, head: RawSpan, checksum: ChecksumAlgorithm, after boundary: TransactionBoundary
    ) throws(CodecError) -> Role {
        guard isRelayLog else { return .usual }
        switch header.type {
        case .rotate where header.flags.contains(.relayLog):
            nextFile = try RotateEvent(decoding: head, checksum: checksum).fileName.string.split(separator: "/").last.map(String.init)
            return .outside
        case .formatDescription, .rotate, .stop, .previousGTIDs, .gtidList, .binlogCheckpoint, .startEncryption, .heartbeat, .heartbeatV2:
            return .outside
        default: break
        }
        var role = Role.usual
        if isAfterFormat || lacksBeginning {
            var probe = boundary
            let action = try? probe.consume(header, head: head, checksum: checksum)
            if action == .outside { return .outside }
            if boundary.isOpen {
                guard action != .aborts, isNext(header) else { return .interrupts }
                role = .resumes
            } else {
                let isFirst = header.type.opensGroup || header.type == .mariaDBGTID || header.type == .incident
                if !isFirst, hasGTIDEvents || action == nil { role = .lacksBeginning }
            }
            isAfterFormat = false
            lacksBeginning = role == .lacksBeginning
        }
        end = header.endPosition
        hasNamedFiles = true
        return role
    }

    /// Whether no event is missing before this one.
    private func isNext(_ header: EventHeader) -> Bool {
        // MariaDB 11.4 writes no positions inside a transaction.
        guard end != 0, header.endPosition != 0 else { return hasNamedFiles }
        let start = header.endPosition &- header.eventLength
        // A source may leave out the text of a statement, which is before its first TABLE_MAP.
        return start == end || hasNamedFiles && header.type == .tableMap && start > end
    }
}
