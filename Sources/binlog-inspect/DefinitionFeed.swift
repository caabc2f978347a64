import BinlogInput
import BinlogReader
import Common
import Terminal

/// Passes the statements of the log that alter tables to the schema. This is done before rows are printed. With `--follow`, or if an input
/// cannot be read twice, it is done while the inputs are read. Without a schema, the statements go to ``DeferredTables``.
struct DefinitionFeed {
    /// Nil if there is no schema, or if the output does not need the names of columns.
    private let schema: SchemaStore?
    private let isWatching: Bool
    private let redaction: Redaction?
    /// Makes an empty ``created``; nil if there is a schema, or if the log cannot or must not give the names of columns.
    private let makeCreated: (() -> DeferredTables)?
    /// The tables that were created since the last gap in the inputs.
    private(set) var created: DeferredTables?
    /// The statements of the whole log; nil if they are not searched beforehand.
    private var survey: DefinitionLog?
    /// The inputs that are servers, if they were searched.
    private(set) var servers: [String: ServerSurvey] = [:]
    /// The last file, and the index of its last log entry; 0 if it has no entries.
    private var last: (name: NumberedName?, entry: UInt64) = (nil, 0)
    /// The second since 1970 up to which the inputs have all statements; nil if their end need not be compared with the schema.
    private var completeUntil: UInt32?
    /// The maximum number of bytes to search in the files after the inputs. The user waits for the first line during this search, and a
    /// folder may have hundreds of gigabytes of such files.
    private static let maxLaterBytes: UInt64 = 2 << 30

    /// Searches the inputs for statements that alter tables, unless this is done while they are read.
    init(_ list: InputList, _ options: InspectOptions) {
        let inputs = list.all
        redaction = options.print.redaction
        let namesNoColumns = options.print.format == .summary && options.print.rows.conditions.isEmpty
        schema = namesNoColumns ? nil : options.print.schema
        let isReadableTwice = inputs.allSatisfy { list.logins[$0] != nil || InputKind.isReadableTwice($0) }
        isWatching = options.follows || !isReadableTwice
        // A server does not send the transactions that the filters leave out.
        let hasGaps = !options.filter.isEmpty && inputs.contains { InputKind(of: $0) == .server }
        let (rewrite, hints) = (options.print.rewrite, options.hints)
        // Even for scripts, --redact needs to know the generated columns.
        let needsCreated = !options.print.isForScripts || redaction != nil && isWatching
        makeCreated = namesNoColumns || hasGaps || !needsCreated || schema != nil ? nil : { DeferredTables(rewrite: rewrite, hints: hints) }
        // Without a schema, later statements give CSV only the other names of a condition's columns.
        let followsNames = options.print.followsRows || options.print.tellsStory && !options.print.rows.conditions.isEmpty
        guard schema != nil || followsNames || options.print.redaction != nil else { return }
        guard !isWatching else {
            schema?.watch()
            if schema != nil, !options.follows, list.hasOnlyFiles { completeUntil = 0 }
            return
        }
        let meter =
            options.meter == nil
            ? nil : ProgressMeter("binlog-inspect: reading table definitions", of: InputKind.byteCount(of: inputs, options.archives))
        defer {
            meter?.end()
            redaction?.follow(survey?.renamedColumns ?? [])
        }
        servers = list.logins.mapValues { ServerSurvey(of: $0, tool: InspectOptions.tool, selecting: options.filter) }
        let sources = inputs.map { servers[$0].map(DefinitionWalk.Source.server) ?? DefinitionWalk.Source($0, options.archives) }
        var followed = hints
        followed.followsNames = options.print.followsRows
        guard let schema else {
            let empty = DefinitionLog(rewrite: rewrite, hints: followed)
            survey = DefinitionWalk.read(sources, into: empty, maxLaterBytes: Self.maxLaterBytes, meter: meter).log
            return
        }
        schema.hints.followsNames = followed.followsNames
        schema.follow(sources, selecting: options.print.rows, maxLaterBytes: Self.maxLaterBytes, meter: meter, logLine: options.logLine)
        survey = schema.definitions
    }

    /// The statements of the whole log, with the place of a file among them; nil if they were not searched beforehand.
    func survey(of file: InputFile) -> (log: DefinitionLog, place: FilePlace)? { survey.map { ($0, $0.place(of: file.path)) } }

    /// Begins a file, and returns its place in the log.
    mutating func begin(_ file: InputFile) -> FilePlace {
        guard let makeCreated else { return (isWatching ? schema?.begin(file.path) : schema?.place(of: file.path)) ?? .end }
        let name = NumberedName(ofFile: file.path)
        let isNextName = name != nil && name?.stem == last.name?.stem && name?.number == last.name.map { $0.number &+ 1 }
        let isNext = file.bounds == nil ? isNextName : last.entry > 0 && last.entry == file.progress.last
        if !isNext || created == nil { created = makeCreated() }
        last = (name, 0)
        let isReadableTwice = !isWatching && file.archived == nil && InputKind.isReadableTwice(file.path)
        return created?.begin(file.path, isReadableTwice: isReadableTwice) ?? .end
    }

    /// Ends the file that was begun last.
    mutating func end(_ file: InputFile) { last.entry = file.progress.last }

    /// Takes the time of the event that the reader is at.
    mutating func recordTime(_ header: EventHeader, _ walk: borrowing FileWalk) throws(CodecError) {
        guard let known = completeUntil else { return }
        // Another statement may follow in the second in which a file ends.
        var time = [.rotate, .stop].contains(header.type) ? max(header.timestamp, 1) - 1 : header.timestamp
        if header.type == .query { time &+= try QueryEvent(decoding: walk.reader.head, checksum: walk.reader.checksum).executionTime }
        completeUntil = max(known, time)
    }

    /// Call it after everything is printed.
    ///
    /// - Parameter gaps: nil if the last file was not read to its end.
    /// - Throws: if the inputs were read only once, and the schema's server has altered a printed table after them, or its dump is newer.
    func checkEnd(_ gaps: InputGaps?) throws(ToolError) {
        guard let completeUntil else { return }
        try schema?.checkWatched(endingAt: completeUntil)
        if let gaps { try schema?.checkWatchedDump(endingAt: completeUntil, gaps) }
    }

    /// Takes the QUERY event that the reader is at, compressed or not.
    ///
    /// - Returns: A line for each table that was printed with wrong columns, according to the statement.
    func take(_ header: EventHeader, _ walk: inout FileWalk, gtid: @autoclosure () -> String?) throws(CodecError) -> [String] {
        guard created != nil || isWatching && (schema != nil || redaction != nil) else { return [] }
        if header.type == .queryCompressed {
            guard try walk.loadStatement() else { return [] }
            var expander = CompressedEventReader()
            try expander.decompress(walk.reader.head, checksum: walk.reader.checksum)
            return try take(expander.event, .none, header, walk, gtid: gtid())
        }
        // Nearly every statement of a binlog is a BEGIN.
        let checksum = walk.reader.checksum
        guard TableStatement.mayConcernTables(try QueryEvent(decoding: walk.reader.head, checksum: checksum).query) else { return [] }
        _ = try walk.loadStatement()
        return try take(walk.reader.head, checksum, header, walk, gtid: gtid())
    }

    private func take(
        _ event: RawSpan, _ checksum: ChecksumAlgorithm, _ header: EventHeader, _ walk: borrowing FileWalk, gtid: @autoclosure () -> String?
    ) throws(CodecError) -> [String] {
        let query = try QueryEvent(decoding: event, checksum: checksum)
        let isMariaDB = walk.isMariaDB
        if isWatching { redaction?.follow(TableStatement(query, isMariaDB: isMariaDB)?.renamedColumns ?? []) }
        if TableStatement.mayConcernTables(query.query) {
            let isCompressed = header.type == .queryCompressed
            created?.take(event, checksum: checksum, isMariaDB: isMariaDB, isCompressed: isCompressed, at: walk.reader.offset)
        }
        return schema?.take(query, isMariaDB: isMariaDB, at: walk.reader.offset, time: header.timestamp, gtid: gtid()) ?? []
    }
}
