import BinlogReader
import Common
import LogFormat
import LogStore
import MySQLClient
import MySQLWire
import Synchronization

/// How ``InputFiles`` reads an input.
package struct InputOptions {
    /// The name of the tool, which servers show.
    package let tool: String
    /// The value of `--password-file`.
    package var passwordFile: String?
    /// The login for a server, if it is known already. A password that was typed cannot be read again.
    package var credentials: Credentials?
    /// The inputs that are archives, by their URLs.
    package var archives: [String: ArchiveInput] = [:]
    /// The selected transactions. Others may be left out if this saves reading.
    package var selection = TransactionFilter()
    /// Whether all transactions are read, also those that are not selected.
    package var readsAll = false
    /// Whether it is an error that a file of a data directory is missing. If not, the caller checks the directory after reading it.
    package var checksFiles = true
    /// Whether a data directory is read beyond its last commit.
    package var showsUncommitted = false
    /// Whether the caller needs all committed entries of a log, and no others. This also applies if the user names a single segment.
    package var needsExactLog = false
    /// Whether to wait for new data at the end of the input.
    package var follows = false
    /// Ends the waiting.
    package var stopper = Stopper()
    /// Writes a line to stderr.
    package var logLine: (String) -> Void = { _ in }

    package init(tool: String) { self.tool = tool }
}

/// One file of an input.
package struct InputFile {
    fileprivate enum Source {
        case file(FileGrowth?)
        case segment
        case archived(ArchivedPart)
        case server(ServerBinlog)
    }

    /// The path for messages. It has no user and no password.
    package let path: String
    /// The argument with which another command can read this file. It has no password.
    package let argument: String
    /// Which entries may be read; nil for all.
    package var bounds: LogBounds?
    /// The index of a closed segment; nil if there is none, or if the selection cannot use one.
    package var timeIndex: SegmentIndex?
    /// Waits for the next entries of a data directory; nil if the directory is not followed.
    package fileprivate(set) var growth: LogGrowth?
    /// Whether a read at the end of the file waits until the server writes more.
    package fileprivate(set) var isFollowed = false
    package let progress: EntryProgress
    private let source: Source

    fileprivate init(_ path: String, argument: String? = nil, _ source: Source, _ progress: EntryProgress) {
        self.path = path
        self.argument = argument ?? path
        self.source = source
        self.progress = progress
    }

    /// Nil unless the file is a segment of an archive.
    package var archived: ArchivedPart? { if case .archived(let part) = source { part } else { nil } }

    /// When a segment was begun, in seconds since 1970; 0 if it does not record that, and nil for other files.
    package var segmentStart: UInt64? {
        archived?.segment.beganAt ?? (isSeekable ? StoredLog.startState(ofSegment: path)?.segmentBeganAt : nil)
    }

    /// Whether the file at ``path`` can be read from any offset, and more than once. Pipes, compressed files and files of servers cannot.
    package var isSeekable: Bool {
        switch source {
        case .file: InputKind.isReadableTwice(path) && !CompressedFile.isReadable(path)
        case .segment: true
        case .archived, .server: false
        }
    }

    package func open() throws(ToolError) -> ByteInput {
        switch source {
        case .file(let growth): try ByteInput(path: path, growth: growth, expands: true)
        case .segment: try ByteInput(path: path)
        case .archived(let part): ByteInput(path: path, of: part.segment.file, size: part.segment.byteCount)
        case .server(let binlog): ByteInput(path: path, of: binlog)
        }
    }
}

/// The files of an input in the order in which they were written, each with the entries that may be read.
///
///     let files = try InputFiles(of: "mysql://repl@db1:3306/binlog.000012", InputOptions(tool: "binlog-inspect"))
///     while let file = try files.next() {
///         var walk = FileWalk(reader: try EventReader(file.open()), bounds: file.bounds, progress: file.progress)
///         …
///     }
///     try files.finish()
///
/// An input is a file, `-` for stdin, a node's data directory, or the URL of an archive or a server. Read each file before you call ``next()`` again.
package final class InputFiles {
    private enum Source {
        case server(ServerBinlog, MySQLURL)
        case log(SegmentSeries)
        case growingLog(LogGrowth)
        case archive(ArchiveSeries, ArchiveInput)
        /// The next file; nil after the last one.
        case file(String?)
    }

    private let options: InputOptions
    private var source: Source
    private let progress = EntryProgress()

    package init(of input: String, _ options: InputOptions) throws(ToolError) {
        self.options = options
        switch InputKind(of: input) {
        case .standardInput, .file: source = .file(input)
        case .server:
            do throws(ClientError) {
                let url: MySQLURL
                do { url = try MySQLURL(parsing: input) } catch { throw ClientError(.unsupported, at: "the URL", error.reason) }
                source = .server(try Self.open(url, options), url)
            } catch { throw ToolError(error) }
        case .archive:
            guard let archive = options.archives[input] else { preconditionFailure("an archive is opened before its files are read") }
            // Damage is reported when it is reached, so that everything before it is printed.
            if let failure = archive.earlierFailure.withLock({ $0 }), failure.code != .damaged { throw failure }
            source = .archive(ArchiveSeries(of: archive, readsToEnd: options.readsAll), archive)
        case .directory:
            let series = try SegmentSeries(in: input, options, progress)
            if options.follows {
                try series.checkBeginning()
                source = .growingLog(LogGrowth(of: series.log, in: input, bounds: series.bounds, stopper: options.stopper))
            } else {
                source = .log(series)
            }
        }
    }

    /// Whether ``next()`` has to wait for a server.
    package var isIdle: Bool { if options.follows, case .server(let binlog, _) = source { binlog.isIdle } else { false } }

    /// See ``LogBounds/omission``. It is nil unless the input is a data directory that is not followed.
    package var omission: String? { if case .log(let series) = source { series.bounds.omission } else { nil } }

    /// The next file; nil after the last one.
    package func next() throws(ToolError) -> InputFile? {
        switch source {
        case .server(let binlog, let url): return try nextFile(of: binlog, url)
        case .log(let series): return try series.next().map { file($0, series.bounds, series.log.indexFiles, before: series.following) }
        case .growingLog(let growth): return try nextSegment(of: growth)
        case .archive(var series, let archive):
            defer { source = .archive(series, archive) }
            return try nextSegment(of: &series, archive)
        case .file(nil): return nil
        case .file(let path?): return try nextFile(path)
        }
    }

    /// Checks the remaining files of a data directory, after the last one that was read.
    package func finish() throws(ToolError) { if case .log(let series) = source { try series.finish() } }

    // MARK: - Files

    private func nextFile(_ path: String) throws(ToolError) -> InputFile {
        let growth = options.follows && path != "-" ? FileGrowth(path: path, stopper: options.stopper) : nil
        source = .file(growth?.successor)
        var file = InputFile(path, .file(growth), progress)
        file.isFollowed = options.follows
        if options.needsExactLog, InputKind.isReadableTwice(path) { file.bounds = try SegmentBounds.find(of: path) }
        return file
    }

    // MARK: - A server

    private static func open(_ url: MySQLURL, _ options: InputOptions) throws(ClientError) -> ServerBinlog {
        let credentials: Credentials
        if let known = options.credentials {
            credentials = known
        } else {
            credentials = try Credentials(for: url, passwordFile: options.passwordFile)
        }
        if let warning = credentials.warning { options.logLine(warning) }
        let selection = options.readsAll ? TransactionFilter() : options.selection
        var wanted = ServerBinlog.Wanted(file: url.path, included: selection.included, excluded: selection.excluded)
        // A dump by GTIDs leaves out more.
        if url.path.isEmpty, selection.since != nil, selection.included == nil, selection.excluded == nil {
            wanted.file = firstFile(of: BinlogServer(credentials, tool: options.tool), selection)
        }
        var connection = MySQLConnection.Options()
        connection.programName = options.tool
        return try ServerBinlog(
            at: credentials.url, password: credentials.password, wanted: wanted, follows: options.follows, options: connection,
            stopper: options.stopper, logLine: options.logLine)
    }

    /// The file in which `--since` begins; empty for the oldest one, which at a node may be in the archive.
    private static func firstFile(of server: BinlogServer, _ selection: TransactionFilter) -> String {
        // Without the privilege for the list, all files are read.
        guard !server.startsAtTime, let names = try? server.files().map(\.name), let oldest = names.first else { return "" }
        let place = server.firstFile(of: names, selectedBy: selection)
        guard place == 0 else { return names[place] }
        return LogBeginning(of: server, firstFile: oldest)?.isBefore(selection) == true ? oldest : ""
    }

    private func nextFile(of binlog: ServerBinlog, _ url: MySQLURL) throws(ToolError) -> InputFile? {
        let position: BinlogPosition?
        do { position = try binlog.nextFile() } catch { throw ToolError(error) }
        guard let name = position?.file else { return nil }
        var argument = url
        argument.path = name
        var file = InputFile(
            "mysql://\(HostPort(host: url.host, port: url.port))/\(name)", argument: argument.withoutPassword, .server(binlog), progress)
        file.isFollowed = options.follows
        return file
    }

    // MARK: - An archive

    private func nextSegment(of series: inout ArchiveSeries, _ archive: ArchiveInput) throws(ToolError) -> InputFile? {
        let wanted = options.readsAll ? nil : options.selection.included
        while let part = try series.next() {
            if part.followsGap { progress.last = 0 }
            if let wanted, let end = part.end, SegmentBase(part.segment.startState).passes(wanted, before: SegmentBase(end)) {
                (progress.last, progress.complete) = (end.index, end.index)
                continue
            }
            var file = InputFile(part.segment.path, argument: archive.argument, .archived(part), progress)
            file.bounds = .archive
            if !options.selection.wantsOthers { file.timeIndex = part.timeIndex }
            return file
        }
        if let failure = archive.earlierFailure.withLock({ $0 }) { throw failure }
        return nil
    }

    // MARK: - A data directory

    /// Waits until the next segment has a committed entry.
    private func nextSegment(of growth: LogGrowth) throws(ToolError) -> InputFile? {
        var next: StoredLog.SegmentFile?
        if progress.last == 0 {
            try growth.waitForSegment()
            next = growth.segments.first
        } else {
            next = growth.segment(beginningWith: progress.last + 1)
        }
        while let segment = next {
            // If the log is new, it may have no committed entry yet.
            try growth.wait(for: segment.firstIndex)
            guard growth.segments.contains(segment) else { throw growth.loss(of: segment.firstIndex) }
            let later = growth.segments.first { $0.firstIndex > segment.firstIndex }
            let wanted = options.readsAll ? nil : options.selection.included
            guard let later, later.firstIndex <= growth.bounds.visible,
                progress.skip(segment, SegmentBase(of: segment.path), before: later, without: wanted)
            else {
                var file = file(segment, growth.bounds, growth.indexFiles, before: later)
                file.growth = growth
                return file
            }
            next = later
        }
        throw growth.loss(of: progress.last + 1)
    }

    /// - Parameter next: the segment after it; nil for the last one.
    private func file(
        _ segment: StoredLog.SegmentFile, _ bounds: LogBounds, _ indexes: SegmentIndexFiles, before next: StoredLog.SegmentFile?
    )
        -> InputFile
    {
        var file = InputFile(segment.path, .segment, progress)
        file.bounds = bounds
        if !options.selection.wantsOthers { file.timeIndex = indexes.index(before: next) }
        return file
    }

    /// Whether the damage is only an incomplete entry at the end of the log: a node is still writing it, or has stopped before it was
    /// complete. A node removes such an entry when it starts.
    package func isUnfinishedEnd(_ error: ToolError, of file: InputFile) -> Bool {
        if case .log(let series) = source { series.isUnfinishedEnd(error, of: file.path) } else { false }
    }
}
