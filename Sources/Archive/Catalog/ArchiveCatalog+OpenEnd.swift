import Common
import LogFormat
import LogStore

/// The beginning of a segment that the archive has only as pieces, open for reading with the readers of `LogStore`.
package struct ArchivedTail: Sendable {
    /// Its file is ``file``.
    package let segment: Segment
    package let file: PiecedFile
}

/// Where a timeline ended when a tool began to read it.
package struct OpenEnd: Sendable {
    /// The closed segments up to ``lastSegment``. It does not grow when the cluster stores more.
    package let catalog: ArchiveCatalog
    /// Nil if there are only pieces.
    package let lastSegment: ArchivedSegment?
    /// The segments after it. There are several if a closed segment is not stored yet, and its pieces are complete.
    package let tails: [ArchivedTail]
    /// What is missing, if the timeline has later pieces that cannot be reached. This is normal for a short time after a segment was closed.
    package let hole: ArchiveError?
}

extension ArchiveCatalog {
    /// Finds the last closed segment, and the pieces after it up to the first hole.
    package func openEnd() throws(ArchiveError) -> OpenEnd {
        // Pieces are deleted after their segment is stored. In this order, one listing or the other has the entries.
        let listed = try archive.list(PieceName.self, in: timeline.id).map(\.name)
        let last = try lastName().map { name throws(ArchiveError) in try segment(beginningWith: name.firstIndex) }
        let next = last.map { $0.end.index + 1 } ?? timeline.firstIndex
        var pieces = listed.drop { $0.firstIndex < next }
        var hole = next < timeline.firstIndex ? missing(next) : nil
        var tails: [ArchivedTail] = []
        while hole == nil, let first = pieces.first {
            let own = Array(pieces.prefix { $0.firstIndex == first.firstIndex })
            pieces = pieces.dropFirst(own.count)
            guard let tail = try tail(own), follows(tail.segment, tails.last, last, next: next) else {
                hole = missingPiece(after: tails.last, next: next)
                break
            }
            tails.append(tail)
            if own.contains(where: { $0.bytes.upperBound > tail.file.size() }) { hole = missingPiece(after: tail, next: next) }
        }
        let fixed = ArchiveCatalog(archive, lineage: lineage, indexes: indexes.clamped(to: 0..<(last == nil ? 0 : next)), isRecorded: false)
        return OpenEnd(catalog: fixed, lastSegment: last, tails: tails, hole: hole)
    }

    /// Opens the pieces of one segment; nil if none begins with its first byte.
    func tail(_ pieces: [PieceName]) throws(ArchiveError) -> ArchivedTail? {
        let index = pieces[0].firstIndex
        let growing = ArchiveCatalog(archive, lineage: lineage, indexes: 0 ..< .max, isRecorded: false)
        let file = PiecedFile(pieces, in: archive) { () throws(ArchiveError) in
            try growing.names(at: index).isEmpty ? nil : try growing.segment(beginningWith: index).file
        }
        guard let file else { return nil }
        do { return ArchivedTail(segment: try Segment.reading(file, firstIndex: index, contents: nil), file: file) } catch {
            throw ArchiveError(reading: error)
        }
    }

    private func follows(_ segment: Segment, _ tail: ArchivedTail?, _ closed: ArchivedSegment?, next: UInt64) -> Bool {
        if let tail { return tail.segment.isFollowed(by: segment) && tail.file.pieces.last?.chain == ShortChain(segment.startState.chain) }
        return closed.map { segment.continues($0.end) } ?? (segment.firstIndex == next)
    }

    private func missingPiece(after tail: ArchivedTail?, next: UInt64) -> ArchiveError {
        let index = tail?.segment.firstIndex ?? next
        return ArchiveError(
            .missing, archive.location(of: PieceName.key(before: index, in: timeline.id)),
            "the archive has later pieces, but not what follows byte \(tail?.file.size() ?? 0) of the segment that begins with entry \(index)"
        )
    }
}
