import Common

/// The last BEGIN that was printed. Most transactions begin with the same bytes as the one before, except for the connection, the execution
/// time, and the microseconds of NOW(6).
struct PrintedBegin: ~Copyable {
    /// The offset in the event of what follows the connection and the execution time.
    private static let stateOffset = EventHeader.byteCount + 2 * MemoryLayout<UInt32>.size

    /// The event from ``stateOffset`` on, without its checksum.
    private var state = ByteSink(capacity: 256)
    /// Which of these bytes are the microseconds; empty if there are none.
    private var microseconds = 0..<0
    /// The details of its line before and after the number of the connection.
    private var beforeThread = ByteSink(capacity: 64)
    private var afterThread = ByteSink(capacity: 64)
    private(set) var charset = Charset.unknown

    /// Appends the details of a QUERY event, if it is like the last BEGIN.
    ///
    /// - Returns: The connection of the event; nil if it is not like the last BEGIN.
    func appendDetails(of event: RawSpan, _ checksum: ChecksumAlgorithm, to details: inout ByteSink) -> UInt64? {
        let count = event.byteCount - Self.stateOffset - checksum.byteCount
        guard count == state.count, count > 0 else { return nil }
        let other = event.extracting(Self.stateOffset..<Self.stateOffset + count)
        let (before, after) = (0..<microseconds.lowerBound, microseconds.upperBound..<count)
        guard other.extracting(before).isEqual(to: state.bytes.extracting(before)),
            other.extracting(after).isEqual(to: state.bytes.extracting(after))
        else { return nil }
        let thread = UInt64(UInt32(littleEndian: event.unsafeLoadUnaligned(fromByteOffset: EventHeader.byteCount, as: UInt32.self)))
        details.append(beforeThread)
        details.append(decimal: thread)
        details.append(afterThread)
        return thread
    }

    /// Takes an event that was decoded, and what is printed of it.
    ///
    /// - Parameter thread: Which bytes of `details` are the number of the connection.
    mutating func take(
        _ event: RawSpan, _ query: borrowing QueryEvent, _ checksum: ChecksumAlgorithm, details: borrowing ByteSink, thread: Range<Int>,
        _ charset: Charset
    ) {
        state.removeAll()
        state.append(event.extracting(Self.stateOffset..<event.byteCount - checksum.byteCount))
        // The variables are followed by the database, a zero byte and the statement.
        let start = state.count - query.queryByteCount - 1 - query.database.byteCount - query.statusVariables.byteCount
        microseconds = 0..<0
        if let variables = try? QueryStatusVariables(decoding: query.statusVariables), let range = variables.microsecondsRange {
            microseconds = start + range.lowerBound..<start + range.upperBound
        }
        beforeThread.removeAll()
        beforeThread.append(details.bytes.extracting(0..<thread.lowerBound))
        afterThread.removeAll()
        afterThread.append(details.bytes.extracting(thread.upperBound..<details.count))
        self.charset = charset
    }
}
