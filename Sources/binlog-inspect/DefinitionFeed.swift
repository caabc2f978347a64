import BinlogInput
import BinlogReader
import Common
import Terminal

/// Passes the statements of the log that alter tables to the schema. This is done before rows are printed. With `--follow`, or if an input
/// cannot be read twice, it is done while the inputs are read.
struct DefinitionFeed {
    /// Nil if there is no schema, or if the output does not need the names of columns.
    private let schema: SchemaStore?
    private let isWatching: Bool
    /// The maximum number of bytes to search in the files after the inputs. The user waits for the first line during this search, and a
    /// folder may have hundreds of gigabytes of such files.
    private static let maxLaterBytes: UInt64 = 2 << 30

    /// Searches the inputs for statements that alter tables, unless this is done while they are read.
    init(_ inputs: [String], _ options: InspectOptions) {
        let namesNoColumns = options.print.format == .summary && options.print.rows.conditions.isEmpty
        schema = namesNoColumns ? nil : options.print.schema
        let isReadableTwice = inputs.allSatisfy(InputKind.isReadableTwice)
        isWatching = options.follows || !isReadableTwice
        guard let schema else { return }
        guard !isWatching else {
            schema.watch()
            return
        }
        let meter =
            options.meter == nil
            ? nil : ProgressMeter("binlog-inspect: reading definitions", of: InputKind.byteCount(of: inputs, options.archives))
        defer { meter?.end() }
        schema.follow(
            inputs.map { DefinitionWalk.Source($0, options.archives) }, maxLaterBytes: Self.maxLaterBytes, meter: meter,
            logLine: options.logLine)
    }

    /// The place in the log of a file that is begun.
    func place(of path: String) -> FilePlace { (isWatching ? schema?.begin(path) : schema?.place(of: path)) ?? .end }

    /// Takes the QUERY event that the reader is at, compressed or not.
    ///
    /// - Returns: A line for each table that was printed with wrong columns, according to the statement.
    func take(_ header: EventHeader, _ walk: inout FileWalk, gtid: @autoclosure () -> String?) throws(CodecError) -> [String] {
        guard isWatching, let schema else { return [] }
        let isMariaDB = ServerVersion(parsing: walk.description?.serverVersion ?? "").isMariaDB
        if header.type == .queryCompressed {
            guard try walk.loadStatement() else { return [] }
            var expander = CompressedEventReader()
            try expander.decompress(walk.reader.head, checksum: walk.reader.checksum)
            let query = try QueryEvent(decoding: expander.event, checksum: .none)
            return schema.take(query, isMariaDB: isMariaDB, at: walk.reader.offset, time: header.timestamp, gtid: gtid())
        }
        // Nearly every statement of a binlog is a BEGIN.
        let checksum = walk.reader.checksum
        guard TableStatement.mayConcernTables(try QueryEvent(decoding: walk.reader.head, checksum: checksum).query) else { return [] }
        _ = try walk.loadStatement()
        let query = try QueryEvent(decoding: walk.reader.head, checksum: checksum)
        return schema.take(query, isMariaDB: isMariaDB, at: walk.reader.offset, time: header.timestamp, gtid: gtid())
    }
}
