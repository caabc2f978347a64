import Common

/// Reads the committed row changes of binlog or relay-log files of MySQL and MariaDB, in the order of their commits.
///
///     let reader = RowChangeReader(paths: ["/var/lib/mysql/binlog.000012"])
///     while let change = try reader.next() {
///         print(change.gtid ?? "no GTID", change.database, change.table, change.kind, change.before, change.after)
///     }
///
/// It reads a transaction to its end, and checks its checksums, before it returns the first row. So rows that were never committed are not
/// returned, and those of an XA transaction are returned at its XA COMMIT. If the files do not show which rows a transaction has changed,
/// it throws an error. DDL is skipped, also if it removes rows, as TRUNCATE does.
///
/// It needs memory for the largest event and one row, whatever the size of a transaction or a file is. Use it from one thread at a time.
///
/// Files of gzip and zstd are decompressed while they are read. Their XA transactions wait for their XA COMMIT in a temporary file.
public final class RowChangeReader {
    private let paths: [String]
    private let finder: CommitFinder
    /// Reads transactions for the second time. It never goes back, because a compressed file would be read from its beginning again.
    private let forward: EventStream
    /// Goes back to the XA transactions of files that are not compressed.
    private let backward: EventStream
    /// Reads the transaction whose rows are returned.
    private var events: EventStream
    private let decoder = RowChangeDecoder()
    /// The transaction whose rows are returned.
    private var transaction: CommitFinder.Transaction?
    private var isAtEnd: Bool

    /// - Parameter paths: Ordinary files in the order in which the server wrote them. An XA transaction, and a transaction of relay logs, may
    ///   end in a later file than it begins. A file is opened when it is needed, and is read up to the size that it has then.
    public init(paths: [String]) {
        self.paths = paths
        finder = CommitFinder(paths: paths)
        forward = EventStream(paths: paths)
        backward = EventStream(paths: paths)
        events = forward
        isAtEnd = paths.isEmpty
    }

    /// The next change; nil after the last one.
    ///
    /// - Throws: ``RowChangeError``. After the codes `incomplete` and `unknownRows`, no row of that transaction is returned, and the next
    ///   call continues after it. After other codes, the next call returns nil.
    public func next() throws(RowChangeError) -> RowChange? {
        do throws(RowChangeError) {
            while !isAtEnd {
                if let transaction, let change = try next(of: transaction) { return change }
                transaction = nil
                guard let committed = try finder.next() else { break }
                transaction = committed
                events = committed.isPrepared ? backward : forward
                if !committed.copies.isEmpty { events = EventStream(paths: paths, copies: committed.copies) }
                events.move(to: committed.start)
                decoder.adopt(committed.end.format)
            }
        } catch {
            // An error in the second reading comes after rows were returned.
            isAtEnd = !error.isOfOneTransaction || transaction != nil
            throw error
        }
        isAtEnd = true
        return nil
    }

    /// The next change of a transaction; nil after its last one.
    private func next(of transaction: CommitFinder.Transaction) throws(RowChangeError) -> RowChange? {
        while true {
            let change = try events.decode { (event) throws(CodecError) in try decoder.next(in: event, of: transaction) }
            if let change { return change }
            guard let header = try nextEvent(of: transaction) else { return nil }
            guard header.type == .tableMap || header.rowsType != nil else { continue }
            try events.expand(header)
            try events.decode { (event) throws(CodecError) in try decoder.take(header, event, checksum: events.checksum) }
        }
    }

    private func nextEvent(of transaction: CommitFinder.Transaction) throws(RowChangeError) -> EventHeader? {
        if let inner = try events.nextInPayload() { return inner }
        while !events.nextPosition.isSame(as: transaction.end) {
            if let header = try events.next() { return header }
            guard events.position.file < transaction.end.file else {
                throw events.error(.unreadable, "the file changed while it was being read")
            }
            events.moveToNextFile()
        }
        return nil
    }
}
