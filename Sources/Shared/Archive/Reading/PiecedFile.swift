import LogStore
import ObjectStore
import Synchronization

/// The beginning of an open segment's file, put together from its pieces up to the first hole. Its size never changes.
///
/// The copies of two nodes differ in the durable marks of the entries, and in the checksums over them. So the bytes of one header must come
/// from one object. The file changes to another object only where a piece or a frame ends, and ``ObjectWriter`` ends none inside a header.
package final class PiecedFile: ReadOnlyFile {
    /// So many later pieces are already being opened. Most are small, so the time is that of the requests.
    private static let piecesAhead = 4

    private struct State {
        var current: (number: Int, file: ArchivedFile)?
        var opening: [Int: Pending<ObjectPart>] = [:]
        /// The closed segment, after a piece has vanished.
        var closed: ArchivedFile?
    }

    /// The pieces that are read, ascending. Each is read from the end of the one before it.
    package let pieces: [PieceName]
    package let path: String
    private let archive: ArchiveStore
    private let openClosed: @Sendable () throws(ArchiveError) -> ArchivedFile?
    private let state = Mutex(State())

    /// Nil if no piece begins with the file's first byte.
    ///
    /// - Parameters:
    ///   - pieces: of one segment, in the order of their names. Of those that overlap, the one that reaches furthest is taken.
    ///   - openClosed: opens the segment's object, if there is one by now.
    init?(_ pieces: [PieceName], in archive: ArchiveStore, openClosed: @escaping @Sendable () throws(ArchiveError) -> ArchivedFile?) {
        var chosen: [PieceName] = []
        var rest = pieces[...]
        while true {
            let end = chosen.last?.bytes.upperBound ?? 0
            let reaching = rest.prefix { $0.bytes.lowerBound <= end }
            guard let best = reaching.max(by: { $0.bytes.upperBound < $1.bytes.upperBound }), best.bytes.upperBound > end else { break }
            chosen.append(best)
            rest = rest.dropFirst(reaching.count)
        }
        guard let first = chosen.first else { return nil }
        self.pieces = chosen
        self.archive = archive
        self.openClosed = openClosed
        path = archive.location(of: PieceName.key(before: first.firstIndex, in: first.timeline))
    }

    package func size() -> UInt64 { pieces[pieces.count - 1].bytes.upperBound }

    package func read(at offset: UInt64, into buffer: UnsafeMutableRawBufferPointer) throws(LogError) -> Int {
        guard offset < size() else { return 0 }
        let buffer = UnsafeMutableRawBufferPointer(rebasing: buffer.prefix(Int(clamping: size() - offset)))
        return try state.withLock { state throws(LogError) in
            if let closed = state.closed { return try closed.read(at: offset, into: buffer) }
            do throws(LogError) {
                return try readPiece(at: offset, into: buffer, &state)
            } catch {
                state.current = nil
                let cause = ArchiveError(reading: error).code
                if cause == .changed { return try readPiece(at: offset, into: buffer, &state) }
                // The leader deletes the pieces of a segment after it has stored the whole segment.
                guard cause == .missing, let closed = try closedFile(), closed.size() >= size() else { throw error }
                state = State(closed: closed)
                return try closed.read(at: offset, into: buffer)
            }
        }
    }

    private func closedFile() throws(LogError) -> ArchivedFile? {
        do { return try openClosed() } catch { throw error.logError }
    }

    private func readPiece(at offset: UInt64, into buffer: UnsafeMutableRawBufferPointer, _ state: inout State) throws(LogError) -> Int {
        let number = pieces.firstPosition { $0.bytes.upperBound > offset }
        let file = if let current = state.current, current.number == number { current.file } else { try open(number, &state) }
        return try file.read(at: offset - pieces[number].bytes.lowerBound, into: buffer)
    }

    private func open(_ number: Int, _ state: inout State) throws(LogError) -> ArchivedFile {
        let opening = state.opening[number] ?? archive.beginOpening(pieces[number])
        let ahead = state.current == nil ? [] : pieces.indices.dropFirst(number + 1).prefix(Self.piecesAhead).map { $0 }
        state.opening = Dictionary(uniqueKeysWithValues: ahead.map { ($0, state.opening[$0] ?? archive.beginOpening(pieces[$0])) })
        state.current = nil
        do {
            let file = try archive.openFile(pieces[number], opening: opening)
            state.current = (number, file)
            return file
        } catch { throw error.logError }
    }
}
