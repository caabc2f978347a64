import LogFormat
import LogStore

/// The beginning of a segment that the archive has only as pieces, open for reading with the readers of `LogStore`.
package struct ArchivedTail: Sendable {
    /// Its file is ``file``.
    package let segment: Segment
    package let file: PiecedFile

    fileprivate static let verifiedAtOnce = 1 << 20

    /// The state after its last entry. This reads and checks all pieces.
    package func end() throws(ArchiveError) -> LogState {
        var verifier = SegmentVerifier()
        for offset in stride(from: 0, to: file.size(), by: Self.verifiedAtOnce) {
            let bytes: [UInt8]
            do { bytes = try file.bytes(at: offset, count: Self.verifiedAtOnce) } catch { throw ArchiveError(reading: error) }
            do throws(SegmentFlaw) {
                var position = 0
                while position < bytes.count { position += try verifier.take(bytes.span.bytes.extracting(position..<bytes.count)) }
            } catch { throw ArchiveError(error.kind == .newerVersion ? .newerFormat : .damaged, file.path, error.reason) }
        }
        return verifier.state ?? segment.startState
    }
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

    /// The last state that is known without reading the pieces; nil if the timeline has no entries.
    package var knownState: LogState? { tails.last?.segment.startState ?? lastSegment?.end }

    /// The state after the last entry; nil if there is none. See ``ArchivedTail/end()``.
    package func state() throws(ArchiveError) -> LogState? { try tails.last?.end() ?? lastSegment?.end }
}

extension ArchiveCatalog {
    /// Finds the last closed segment, and the pieces after it up to the first hole.
    package func openEnd() throws(ArchiveError) -> OpenEnd {
        // Pieces are deleted after their segment is stored. In this order, one listing or the other has the entries.
        try openEnd(with: try archive.list(PieceName.self, in: timeline.id).map(\.name))
    }

    /// As ``openEnd()``, but a damaged object at the end is a hole, too. This reads all bytes of the last segment and the pieces.
    package func openEndBeforeDamage() throws(ArchiveError) -> OpenEnd {
        var (catalog, pieces) = (self, try archive.list(PieceName.self, in: timeline.id).map(\.name))
        var hole: ArchiveError?
        func isDamaged(_ read: () throws(ArchiveError) -> Void) throws(ArchiveError) -> Bool {
            do { try read() } catch {
                guard [.damaged, .missing].contains(error.code) else { throw error }
                hole = error
                return true
            }
            return false
        }
        while let name = try catalog.lastName() {
            pieces.removeAll { $0.firstIndex <= name.firstIndex }
            guard try isDamaged({ () throws(ArchiveError) in try archive.check(name, against: try archive.trailer(of: name).contents) })
            else { break }
            catalog = ArchiveCatalog(archive, lineage: lineage, indexes: indexes.clamped(to: 0..<name.firstIndex), isRecorded: false)
            pieces = []
        }
        for (number, piece) in pieces.enumerated() where try isDamaged({ () throws(ArchiveError) in try read(piece) }) {
            pieces.removeSubrange(number...)
            break
        }
        let end = try catalog.openEnd(with: pieces)
        return OpenEnd(catalog: end.catalog, lastSegment: end.lastSegment, tails: end.tails, hole: end.hole ?? hole)
    }

    private func read(_ piece: PieceName) throws(ArchiveError) {
        let file = try archive.openFile(piece, opening: archive.beginOpening(piece))
        for offset in stride(from: 0, to: file.size(), by: ArchivedTail.verifiedAtOnce) {
            do { _ = try file.bytes(at: offset, count: ArchivedTail.verifiedAtOnce) } catch { throw ArchiveError(reading: error) }
        }
    }

    private func openEnd(with listed: [PieceName]) throws(ArchiveError) -> OpenEnd {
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

    /// Finds the last pieces, whether the segments before them can be read or not. The result has no ``OpenEnd/lastSegment``.
    ///
    /// - Returns: nil if no pieces begin a segment after the closed ones.
    package func openEndAfterHole() throws(ArchiveError) -> OpenEnd? {
        let pieces = try archive.list(PieceName.self, in: timeline.id).map(\.name)
        let tails = try lastTails(of: pieces, after: try lastName())
        guard let first = tails.first?.segment.firstIndex, let last = tails.last else { return nil }
        let isWhole = pieces.allSatisfy { ($0.firstIndex, $0.bytes.upperBound) <= (last.segment.firstIndex, last.file.size()) }
        return OpenEnd(
            catalog: ArchiveCatalog(archive, lineage: lineage, indexes: indexes.clamped(to: 0..<first), isRecorded: false),
            lastSegment: nil, tails: tails, hole: isWhole ? nil : missingPiece(after: last, next: first))
    }

    /// The last segments in a row that are only pieces.
    func lastTails(of pieces: [PieceName], after closed: SegmentName?) throws(ArchiveError) -> [ArchivedTail] {
        var tails: [ArchivedTail] = []
        let open = Dictionary(grouping: pieces.filter { $0.firstIndex > closed?.firstIndex ?? 0 }, by: \.firstIndex)
        for (index, own) in open.sorted(by: { $0.key < $1.key }) {
            guard let tail = try tail(own) else { continue }
            tails = (follows(tail.segment, tails.last, nil, next: index) ? tails : []) + [tail]
        }
        return tails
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
        let size = tail?.file.size() ?? 0
        return ArchiveError(
            .missing, archive.location(of: PieceName.key(before: index, in: timeline.id)),
            "\(size == 0 ? "the start" : "the data after byte \(size)") of the segment starting at Raft log entry \(index) is missing, "
                + "but later uploads (partial segments) exist"
        )
    }
}
