import LogFormat
import LogStore
import ObjectStore

/// A closed segment in the archive, open for reading with the readers of `LogStore`.
package struct ArchivedSegment: Sendable {
    package let name: SegmentName
    package let trailer: SegmentTrailer
    /// Its file is ``file``.
    package let segment: Segment
    package let file: ArchivedFile

    /// The state that the next segment begins with.
    package var end: LogState { trailer.contents.end }
}

/// What a search has read last. Its final steps need the same names and trailers, and each request would cost a round trip.
struct SearchedSegments: Sendable {
    /// For each first index among them, these are all names that the store has listed.
    var names: [SegmentName] = []
    var files: [SegmentName: (file: ArchivedFile, trailer: SegmentTrailer)] = [:]
}

extension ArchiveStore {
    /// A piece up to this size is read with one request.
    private static let smallPieceBytes = 256 << 10
    /// So many bytes are checked between two questions whether to stop.
    private static let checkedAtOnce: UInt64 = 4 << 20

    /// Opens a closed segment's bytes, and reads only its trailer: one small request, or two if the object is encrypted.
    ///
    /// - Throws: ``ArchiveError``: `damaged` if the trailer does not belong to the name.
    package func openFile(_ name: SegmentName) throws(ArchiveError) -> (file: ArchivedFile, trailer: SegmentTrailer) {
        let opening = ObjectBytes.beginOpening(name, byteCount: ArchivedFile.endBytes, in: self)
        let file = try ArchivedFile(ObjectBytes(name, opening: opening, in: self))
        guard let trailer = file.trailer, trailer.contents.firstIndex == name.firstIndex, trailer.contents.byteCount == file.size(),
            ShortChain(trailer.contents.end.chain) == name.chain
        else { throw ArchiveError(.damaged, file.path, "the object's content does not match the segment in its name") }
        return (file, trailer)
    }

    /// The trailer of a closed segment. See ``openFile(_:)``.
    package func trailer(of name: SegmentName) throws(ArchiveError) -> SegmentTrailer { try openFile(name).trailer }

    /// Opens a closed segment, and reads its trailer and its beginning.
    package func open(_ name: SegmentName) throws(ArchiveError) -> ArchivedSegment { try open(name, after: SearchedSegments()) }

    /// The same, but it does not read a trailer again that the search has.
    func open(_ name: SegmentName, after search: SearchedSegments) throws(ArchiveError) -> ArchivedSegment {
        let (file, trailer) = if let opened = search.files[name] { opened } else { try openFile(name) }
        do {
            let segment = try Segment.reading(file, firstIndex: name.firstIndex, contents: trailer.contents)
            return ArchivedSegment(name: name, trailer: trailer, segment: segment, file: file)
        } catch { throw ArchiveError(reading: error) }
    }

    /// Reads a whole object, and checks that it is the segment that the log has: every checksum, the chain, and the trailer.
    ///
    /// - Parameter shouldStop: is asked after every few megabytes. If it returns true, the call ends with `cancelled`.
    /// - Returns: the object's size in the store.
    /// - Throws: ``ArchiveError``: `damaged` if it is not that segment.
    @discardableResult
    package func check(
        _ name: SegmentName, against contents: ClosedSegment, shouldStop: () -> Bool = { false }
    ) throws(ArchiveError) -> UInt64 {
        let (file, trailer) = try openFile(name)
        guard contents.ends(with: trailer.contents.end) else {
            throw ArchiveError(.damaged, file.path, "the object's entries do not match the log that follows them")
        }
        do throws(LogError) {
            let scan = try SegmentScan(file, as: contents)
            while try scan.advance(over: Self.checkedAtOnce) {
                if shouldStop() { throw ArchiveError(.cancelled, file.path, "the check was cancelled").logError }
            }
        } catch { throw ArchiveError(reading: error) }
        return file.storedByteCount
    }

    func beginOpening(_ name: PieceName) -> Pending<ObjectPart> {
        ObjectBytes.beginOpening(name, byteCount: Self.smallPieceBytes, in: self)
    }

    /// Opens a piece. Its offset 0 is the piece's first byte.
    func openFile(_ name: PieceName, opening: Pending<ObjectPart>) throws(ArchiveError) -> ArchivedFile {
        let file = try ArchivedFile(ObjectBytes(name, opening: opening, in: self))
        guard file.size() == name.bytes.upperBound - name.bytes.lowerBound else {
            throw ArchiveError(.damaged, file.path, "the partial segment has \(file.size()) bytes, which does not match its name")
        }
        return file
    }
}
