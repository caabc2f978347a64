import BinlogInput
import Common

/// Checks that the inputs are all different, and in the order in which they were written.
///
/// A file lists the GTIDs that were executed before it. If this does not show the order, for example because transactions have no GTIDs,
/// files are compared by their names and by the times at which they were begun.
struct InputOrder {
    /// The facts by which the order of files is found.
    private struct File {
        var path: String
        var name: NumberedName?
        /// The time at which it was begun, in seconds since 1970; 0 if this is not known.
        var time: UInt32 = 0
        /// The GTIDs that were executed before it; nil if the file does not list them.
        var previous: GTIDSet?
        /// Whether it has transactions with a GTID of MySQL.
        var hasGTIDs = false
    }

    /// The transactions in the inputs up to now.
    private(set) var seen = GTIDSet()
    /// The GTIDs that were executed before the last file that lists them.
    private(set) var previous: GTIDSet?
    private var last: File?
    private var current = File(path: "")
    /// The file that the last event of the current file names as the next one, and the offset of that event.
    var nextFile: (name: String, offset: UInt64)?
    /// The size of the last file; nil if it belongs to a log of entries.
    private(set) var inputEnd: UInt64?

    /// A digest of the first events of the current file.
    private var opening: [UInt8] = []
    private var openingEventCount = 0
    /// Files by these digests.
    private var openings: [[UInt8]: String] = [:]
    /// Enough to include a part of a transaction, which makes the digest unique.
    private static let maxOpeningEvents = 16

    // MARK: - A file

    mutating func begin(_ path: String) {
        current = File(path: path, name: NumberedName(ofFile: path))
        opening = []
        openingEventCount = 0
        nextFile = nil
        inputEnd = nil
    }

    /// Notes when the current file was begun.
    mutating func note(time: UInt32) { current.time = time }

    /// Whether more events are needed to compare the current file with those before.
    var isOpening: Bool { openingEventCount < Self.maxOpeningEvents }

    /// Takes one of the first events of the current file.
    ///
    /// - Parameter endsTransaction: whether it ends a transaction. This is enough to identify the file.
    /// - Throws: `unsupported` if another input begins with the same events. It is a copy, which may be compressed or incomplete.
    mutating func open(_ header: EventHeader, _ head: RawSpan, endsTransaction: Bool) throws(CodecError) {
        // The flags of this event depend on whether the server still writes the file.
        opening.append(littleEndian: header.timestamp)
        // A relay log may begin inside a transaction, and with the same rows as the one before it.
        if header.rowsType != nil { opening.append(littleEndian: header.endPosition) }
        opening.append(head.extracting(EventHeader.byteCount..<head.byteCount))
        opening = sha256(opening.span.bytes)
        openingEventCount = endsTransaction ? Self.maxOpeningEvents : openingEventCount + 1
        guard !isOpening else { return }
        if let other = openings.updateValue(current.path, forKey: opening) {
            throw CodecError(.unsupported, at: 0, "duplicate input: \(other) contains the same changes")
        }
    }

    /// Notes a transaction that has ended.
    mutating func take(_ gtid: GTID?) throws(CodecError) {
        guard let gtid else { return }
        current.hasGTIDs = true
        guard seen.insert(gtid) else {
            throw CodecError(.unsupported, at: 0, "duplicate GTID \(gtid): an input was specified twice, or the inputs overlap")
        }
    }

    /// Notes transactions that are not in ``seen``.
    mutating func take(new gtids: GTIDSet) {
        current.hasGTIDs = true
        seen.formUnion(gtids)
    }

    /// Compares the GTIDs that were executed before the current file with those in the inputs before it.
    ///
    /// - Parameter isRelayLog: whether the set has the GTIDs that a replica has received. A replica may forget these.
    mutating func take(previous set: GTIDSet, isRelayLog: Bool) throws(CodecError) {
        let known = seen.union(previous ?? GTIDSet())
        let later = known.subtracting(set)
        // Only the numbers in the names can show the order then: see ``end(at:)``.
        if isRelayLog, !later.isEmpty, let name = current.name, let before = last?.name, name.stem == before.stem { return }
        guard later.isEmpty else {
            throw CodecError(
                .unsupported, at: 0,
                "the preceding inputs contain transactions that were executed after this file started (\(later)): specify the inputs "
                    + "in chronological order"
            )
        }
        (previous, current.previous) = (set, set)
    }

    /// Compares the current file with the one before, after it was read.
    ///
    /// - Parameter goesBack: whether it begins with a transaction that is older than one of the files before.
    /// - Throws: `unsupported` if it was written before the other one.
    mutating func end(at offset: UInt64, goesBack: Bool) throws(CodecError) {
        inputEnd = offset
        defer { last = current }
        guard let last else { return }
        // The set of executed GTIDs only grows from one file to the next.
        guard current.previous == nil || !last.hasGTIDs && (last.previous == nil || last.previous == current.previous) else { return }
        let isEarlier =
            if let name = current.name, let before = last.name, name.stem == before.stem {
                name.number <= before.number
            } else {
                // The new primary began its first file before the failover, so the time of that file alone proves nothing.
                current.time < last.time && goesBack && !(current.hasGTIDs && current.previous == nil)
            }
        guard isEarlier else { return }
        throw CodecError(.unsupported, at: 0, "this file was written before \(last.path): specify the inputs in chronological order")
    }
}
