import BinlogReader
import Common
import Glibc
import LogFormat
import LogStore
import MySQLClient
import Synchronization
import Terminal

/// Reads the statements of a log that define tables, before the rows of the log are read. The schema has the definitions of today. To find
/// the definition of a table at an earlier time, all later changes of the table must be known. This reads event headers and QUERY events.
/// It skips everything else, unless an online schema change has begun and has not copied any rows yet.
///
///     let (log, gap) = DefinitionWalk.read([.file("binlog.000012"), .file("binlog.000013")], into: log, meter: nil)
package struct DefinitionWalk {
    /// An input of the walk.
    package enum Source {
        case file(String)
        /// A copy of an input that can be read only once. Messages show the name of the input, and not that of the copy.
        case copy(of: String, at: String)
        /// A copy of a server's file that lacks some transactions. None of them has a statement.
        case part(of: String, omitted: GTIDSet, open: () -> ByteInput)
        /// A node's data directory.
        case directory(String)
        case archive(ArchiveInput)
        case server(ServerSurvey)

        /// - Parameter archives: the inputs that are archives.
        package init(_ path: String, _ archives: [String: ArchiveInput] = [:]) {
            self = archives[path].map(Self.archive) ?? (InputKind(of: path) == .directory ? .directory(path) : .file(path))
        }
    }

    private(set) var log: DefinitionLog
    /// How far the files reach that were read; nil if nobody asks.
    package private(set) var reach: LogReach?
    /// The files that were read although they are not sources, each with the file before it.
    package private(set) var neighbours: [(path: String, after: String)] = []
    private let meter: ProgressMeter?
    /// The normal names of the files that were read.
    private var done: Set<String> = []
    /// The inputs that were read from copies, by the paths of these copies.
    private var originals: [String: String] = [:]
    /// The name of the next file, from the ROTATE event at the end of the last file; nil if there is no such event.
    private var nextFile: String?
    /// The time of the latest event, in seconds since 1970.
    private(set) var latestTime: UInt32 = 0
    /// The GTID event of the current transaction.
    private var identity: [UInt8] = []
    /// The hashes of the statements with GTIDs. Sources may overlap.
    private var takenStatements: Set<Int> = []
    /// The first reason why some statements are not known.
    package private(set) var gap: String?
    /// How many bytes of the files after the last input may still be read.
    private var laterBytes: UInt64

    /// Reads all sources, the files between them, and the files after the last one in its folder.
    ///
    /// A damaged file is read up to the damage. If it is an input, the error is reported when its rows are read.
    ///
    /// - Parameters:
    ///   - log: takes the statements.
    ///   - maxLaterBytes: The maximum number of bytes to read from the files after the last source. Only whole files are read.
    /// - Returns: The log, and a reason if files of the log are missing, damaged or not read.
    package static func read(
        _ sources: [Source], into log: DefinitionLog, maxLaterBytes: UInt64 = .max, meter: ProgressMeter?
    ) -> (log: DefinitionLog, gap: String?) {
        var walk = DefinitionWalk(log: log, maxLaterBytes: maxLaterBytes, meter: meter)
        walk.read(sources)
        walk.read(after: sources)
        return walk.end()
    }

    /// Reads the files after one whose statements the caller has taken.
    ///
    /// - Parameters:
    ///   - next: The file that the caller reads next; nil to read up to the end of the log.
    ///   - named: The name of the file after `path`, if a ROTATE event at its end has one.
    /// - Returns: The log, and a reason if files of the log are missing or damaged.
    package static func read(
        after path: String, before next: String?, named: String?, into log: DefinitionLog, meter: ProgressMeter?
    ) -> (log: DefinitionLog, gap: String?) {
        var walk = DefinitionWalk(log: log, maxLaterBytes: .max, meter: meter)
        guard let next else {
            walk.nextFile = named
            walk.readFollowing(path, among: [.file(path)])
            return walk.end()
        }
        if NumberedName(ofFile: path)?.stem == NumberedName(ofFile: next)?.stem { walk.readBetween(path, and: next) }
        return (walk.log, walk.gap)
    }

    /// The files that continue an input in its directory, as far as none is missing.
    ///
    /// - Parameter input: The next input; nil for the end of the log.
    /// - Returns: Nil if they do not lead to the next input.
    package static func files(after path: String, before input: String?) -> [String]? {
        let segments = SegmentBounds.segments(behind: path)?.files.map(\.path)
        // This runs for each input, so it must not look for the files behind the next one.
        let numbered = sequence(first: path) { next(after: $0).flatMap(InputName.existing) }.dropFirst()
        let end = input.map(InputName.normal)
        var between: [String] = []
        for file in segments.map({ AnySequence($0) }) ?? AnySequence(numbered) {
            guard InputName.normal(file) != end else { return between }
            between.append(file)
        }
        return end == nil ? between : nil
    }

    init(log: DefinitionLog, maxLaterBytes: UInt64, reach: LogReach? = nil, meter: ProgressMeter?) {
        self.reach = reach
        self.log = log
        laterBytes = maxLaterBytes
        self.meter = meter
    }

    /// Reads sources, and the files between them.
    package mutating func read(_ sources: [Source]) {
        for source in sources {
            switch source {
            case .copy(let path, let copy): readFile(path, reading: copy)
            case .part(let path, let omitted, let open): readPart(of: path, omitted: omitted, open())
            case .directory(let path): readDirectory(path)
            case .archive(let archive): readArchive(archive)
            case .server(let survey): readServer(survey)
            case .file(let path): readSeries(of: path, among: sources)
            }
        }
    }

    /// Reads the later transactions of the server on which changes are undone. The statements that have made the tables to which
    /// `--rewrite-db` leads are left out: these tables are copies, and do not replace the originals.
    package mutating func readLater(_ sources: [Source]) {
        log.ignoresNewCopies = true
        read(sources)
    }

    /// Reads the files after the last source in its folder.
    package mutating func read(after sources: [Source]) {
        if case .file(let path)? = sources.last { readFollowing(path, among: sources) }
    }

    /// Reads what a server has executed after the files that were read. The walk must have a ``reach``.
    ///
    /// - Parameters:
    ///   - executed: The server's transactions; nil if the files have no GTIDs of MySQL. The server must then have the last file.
    ///   - time: Without GTIDs, transactions after this time are skipped, in seconds since 1970. Older ones may follow them, because a
    ///     session can set its time.
    /// - Throws: if the server's binlog does not continue the files, cannot be read, or has more than `maxBytes` after them.
    mutating func readLater(from server: BinlogServer, executed: GTIDSet?, upTo time: UInt32, maxBytes: UInt64) throws(ToolError) {
        guard let reached = exchange(&reach, with: nil), let (last, end) = reached.last else { return }
        defer { reach = reached }
        let lastPath = originals[end.path] ?? end.path
        let stranger = ToolError(.failure, file: server.address, "it does not continue \(lastPath)")
        let start: DumpRequest.Start
        var left = UInt64.max
        if let executed, let gtid = last.gtid {
            // Statements from between the files cannot be added after them, because their order matters.
            guard executed.contains(gtid), reached.skipped.subtracting(reached.gtids).isEmpty else { throw stranger }
            start = .gtids(lacking: reached.gtids.intersection(executed))
            left = UInt64(executed.subtracting(reached.gtids).count)
        } else {
            guard end.header.endPosition > end.header.eventLength, !reached.skipsMariaDB else { throw stranger }
            let name = InputName.withoutEnding(lastPath).split(separator: "/").last ?? ""
            start = .file(String(name), position: UInt64(end.header.endPosition - end.header.eventLength))
        }
        var (isAfter, isNewer) = (left != .max, false)
        var (byteCount, path) = (UInt64(0), "")
        try server.read(from: start) { header, walk, _ in
            if path != walk.reader.path {
                path = walk.reader.path
                log.begin("the later transactions of \(path)")
            }
            if [.gtid, .gtidTagged, .anonymousGTID, .mariaDBGTID].contains(header.type) {
                guard isAfter else { throw stranger }
                guard left > 0 else { return false }
                isNewer = executed == nil && header.timestamp > time
                left -= 1
            }
            byteCount += UInt64(header.eventLength)
            guard byteCount <= maxBytes else { throw ToolError(.failure, file: path, "it exceeds \(maxBytes >> 20) MiB") }
            if isAfter, !isNewer || header.type == .formatDescription { try takeEvent(header, &walk) }
            if header.endPosition == end.header.endPosition, header.timestamp == end.header.timestamp, header.type == end.header.type {
                isAfter = true
            }
            try walk.reader.finish(verifying: false)
            return true
        }
        guard isAfter else { throw stranger }
    }

    mutating func end() -> (log: DefinitionLog, gap: String?) {
        if let nextFile { reportGap("\(nextFile) is missing from the binlog sequence") }
        return (log, gap)
    }

    private mutating func reportGap(_ reason: String) { gap = gap ?? reason }

    /// Whether a file after the last input may be read. If not, this is reported.
    private mutating func takeLater(_ path: String) -> Bool {
        var status = stat()
        let size = stat(path, &status) == 0 ? UInt64(clamping: status.st_size) : 0
        guard size <= laterBytes else {
            nextFile = nil
            reportGap("\(path) and later files are not searched for table changes")
            return false
        }
        laterBytes -= size
        return true
    }

    // MARK: - Files in their order

    /// All sources that are binlog files of the same server as `path`, sorted by number. Only `path` if its name has no number.
    private func series(of path: String, among sources: [Source]) -> [String] {
        guard let name = NumberedName(ofFile: path) else { return [path] }
        let files = sources.compactMap { source -> (path: String, number: UInt64)? in
            guard case .file(let path) = source, let other = NumberedName(ofFile: path), other.stem == name.stem else { return nil }
            return (path, other.number)
        }
        return files.sorted { $0.number < $1.number }.map(\.path)
    }

    /// Reads a file, and with it all other files of its server, in the order in which they were written.
    private mutating func readSeries(of path: String, among sources: [Source]) {
        guard !done.contains(InputName.normal(path)) else { return }
        let files = series(of: path, among: sources)
        for (file, next) in zip(files, files.dropFirst() + [""]) {
            readFile(file)
            readBetween(file, and: next)
        }
    }

    private mutating func readBetween(_ file: String, and next: String) {
        guard let end = NumberedName(ofFile: next)?.number, var between = Self.next(after: file) else { return }
        while let name = NumberedName(between), name.number < end, let following = name.next {
            guard let found = InputName.existing(between) else { return reportGap("\(between) is missing from the binlog sequence") }
            neighbours.append((found, file))
            readFile(found, isInput: false)
            between = following
        }
    }

    /// The name of the next binlog file, as the server wrote it.
    private static func next(after file: String) -> String? { NumberedName(InputName.withoutEnding(file))?.next }

    /// Reads the files after the last one of a series.
    private mutating func readFollowing(_ path: String, among sources: [Source]) {
        guard let last = series(of: path, among: sources).last else { return }
        if let segments = SegmentBounds.segments(behind: last) {
            for segment in segments.files {
                guard takeLater(segment.path) else { return }
                neighbours.append((segment.path, last))
                readFile(segment.path, within: segments.bounds, isInput: false)
            }
            return
        }
        var next = Self.next(after: last)
        while let file = next.flatMap(InputName.existing), takeLater(file) {
            neighbours.append((file, last))
            readFile(file, isInput: false)
            next = Self.next(after: file)
        }
    }

    private mutating func readDirectory(_ path: String) {
        guard let (log, bounds) = try? LogBounds.read(path) else { return }
        for (place, segment) in log.segments.enumerated() where segment.firstIndex <= bounds.visible {
            readFile(segment.path, within: bounds, timeIndex: log.indexFiles.index(before: log.segments.dropFirst(place + 1).first))
        }
    }

    /// An error is reported when the archive's rows are read.
    private mutating func readArchive(_ archive: ArchiveInput) {
        nextFile = nil
        var series = ArchiveSeries(of: archive, readsToEnd: true)
        do throws(ToolError) {
            while let part = try series.next() {
                let segment = part.segment
                guard done.insert(segment.path).inserted else { continue }
                log.begin(segment.path)
                reach?.take(previous: segment.startState.executed)
                try read(ByteInput(path: segment.path, of: segment.file, size: segment.byteCount), within: .archive, part.timeIndex)
            }
        } catch { archive.earlierFailure.withLock { $0 = error } }
    }

    private mutating func readServer(_ survey: ServerSurvey) {
        do throws(ToolError) {
            try survey.server.read(from: .beginning(of: survey.firstFile)) { header, walk, _ in
                if walk.reader.path != survey.end?.path { log.begin(walk.reader.path) }
                survey.end = (walk.reader.path, walk.reader.offset + UInt64(header.eventLength))
                meter?.add(Int(header.eventLength))
                try takeEvent(header, &walk)
                try walk.reader.finish(verifying: false)
                return true
            }
        } catch { survey.failure = error }
        nextFile = nil
    }

    // MARK: - A file

    private mutating func readFile(
        _ path: String, reading copy: String? = nil, within bounds: LogBounds? = nil, timeIndex: SegmentIndex? = nil, isInput: Bool = true
    ) {
        guard done.insert(InputName.normal(path)).inserted else { return }
        log.begin(path)
        if let copy { originals[copy] = path }
        if reach != nil, let base = SegmentBase(of: copy ?? path) { reach?.take(previous: base.executed) }
        nextFile = nil
        do throws(ToolError) { try read(ByteInput(path: copy ?? path, expands: true), within: bounds, timeIndex) } catch {
            nextFile = nil
            if !isInput { reportGap("\(error)") }
        }
    }

    /// An error is reported when the rows are read.
    private mutating func readPart(of path: String, omitted: GTIDSet, _ input: consuming ByteInput) {
        log.begin(path)
        reach?.take(omitted: omitted)
        try? read(input, within: nil, nil)
        nextFile = nil
    }

    private mutating func read(_ input: consuming ByteInput, within bounds: LogBounds?, _ timeIndex: SegmentIndex?) throws(ToolError) {
        input.meter = meter
        var walk = FileWalk(reader: try EventReader(input), bounds: bounds, timeIndex: timeIndex)
        while !walk.isAtCommittedEnd, let header = try walk.reader.next() {
            do throws(CodecError) {
                guard try take(header, &walk) else { return }
            } catch { throw walk.reader.damage(error.reason) }
            try walk.reader.finish(verifying: false)
            try walk.skipMarks { mark in
                if !log.history.awaitsRows { reach?.take(mark) }
                return !log.history.awaitsRows
            }
        }
    }

    /// Takes the event that the reader is at. Returns false if the file is not read any further.
    private mutating func take(_ header: EventHeader, _ walk: inout FileWalk) throws(CodecError) -> Bool {
        if try walk.place(header) == .entry {
            guard let entry = try walk.entryEvent() else { return false }
            walk.enter(entry)
            return true
        }
        try takeEvent(header, &walk)
        return true
    }

    private mutating func takeEvent(_ header: EventHeader, _ walk: inout FileWalk) throws(CodecError) {
        nextFile = nil
        latestTime = max(latestTime, header.timestamp)
        try reach?.take(header, &walk)
        switch header.type {
        case .gtid, .anonymousGTID, .gtidTagged, .mariaDBGTID:
            identity.removeAll(keepingCapacity: true)
            walk.reader.head.withUnsafeBytes { identity.append(contentsOf: $0) }
        case .query, .queryCompressed: try takeStatement(header, &walk)
        case .tableMap where log.history.awaitsRows: try takeTable(walk.reader.head, walk.description)
        case .transactionPayload where log.history.awaitsRows: try takePayload(&walk)
        case .rotate where !header.flags.contains(.artificial) && walk.entry == nil:
            nextFile = try RotateEvent(decoding: walk.reader.head, checksum: walk.reader.checksum).fileName.string
        default: break
        }
    }

    /// - Parameter event: a TABLE_MAP, at least up to the end of the table's name.
    private mutating func takeTable(_ event: RawSpan, _ format: FormatDescriptionEvent?) throws(CodecError) {
        let name = try TableName(inTableMap: event, format)
        log.takeRows(database: name.database, table: name.table)
    }

    /// Takes the tables of a compressed transaction, up to its first rows. A transaction that copies rows has no others before them.
    private mutating func takePayload(_ walk: inout FileWalk) throws(CodecError) {
        guard try walk.loadStatement() else { return }
        let payload = try TransactionPayloadEvent(decoding: walk.reader.head, checksum: walk.reader.checksum)
        var reader = try TransactionPayloadReader(payload)
        var input = ByteReader(payload.payload)
        while case .event(let header) = try reader.next(&input), header.rowsType == nil {
            if header.type == .tableMap { try takeTable(reader.event, walk.description) }
        }
    }

    private mutating func takeStatement(_ header: EventHeader, _ walk: inout FileWalk) throws(CodecError) {
        let checksum = walk.reader.checksum
        if header.type == .queryCompressed {
            guard try walk.loadStatement() else { return }
            var expander = CompressedEventReader()
            try expander.decompress(walk.reader.head, checksum: checksum)
            return take(try QueryEvent(decoding: expander.event, checksum: .none), walk)
        }
        guard TableStatement.mayConcernTables(try QueryEvent(decoding: walk.reader.head, checksum: checksum).query) else { return }
        if try walk.loadStatement(), checksum == .crc32 { try verifyChecksum(event: walk.reader.head) }
        take(try QueryEvent(decoding: walk.reader.head, checksum: checksum), walk)
    }

    private mutating func take(_ query: borrowing QueryEvent, _ walk: borrowing FileWalk) {
        let gtid = Self.gtid(identity, walk.reader.checksum)
        if let gtid, let time = walk.reader.header?.timestamp {
            var hasher = Hasher()
            hasher.combine("\(gtid) \(time)")
            query.query.withUnsafeBytes { hasher.combine(bytes: $0) }
            guard takenStatements.insert(hasher.finalize()).inserted else { return }
        }
        log.take(query, isMariaDB: walk.isMariaDB, at: walk.reader.offset, gtid: gtid)
    }

    private static func gtid(_ event: [UInt8], _ checksum: ChecksumAlgorithm) -> String? {
        let event = event.span.bytes
        if let group = try? GTIDEvent(decoding: event, checksum: checksum) { return group.gtid?.description }
        do { return try MariaDBGTIDEvent(decoding: event, checksum: checksum).gtid.description } catch { return nil }
    }
}
