import ArgumentParser
import BinlogInput
import ClusterAPI
import Common
import DataRecovery
import Job
import LogFormat
import LogStore
import Terminal

extension ArchiveCommand {
    struct Fetch: ArchiveReadingCommand {
        static let configuration = CommandConfiguration(
            abstract: "Download an archive as plain binlog files.",
            discussion: """
                No running cluster is required. Each file is a complete segment of the cluster log, so the first and last files can \
                contain transactions outside the time range. The newest segment, which is still being uploaded in parts, becomes one more \
                file. All data is verified. If you specify the same directory again, only new files and files that have grown are \
                downloaded. The directory must not contain files of another timeline (see archive list). Read the files with mysqlbinlog \
                or binlog-inspect.

                EXAMPLES
                  kingbus-ctl archive fetch s3://logs/shop ./binlogs --since -2h --key-file archive.key
                  mysqlbinlog ./binlogs/*.binlog | less

                EXIT CODES
                  0 success, 65 an object is missing, corrupt or cannot be decrypted (the files before it are written)
                """
        )

        @Argument(help: ArgumentHelp("The archive: s3://BUCKET/PREFIX or file:///DIRECTORY.", valueName: "url"))
        var url: String

        @Argument(help: ArgumentHelp("The output directory. It is created if necessary.", valueName: "directory"), completion: .directory)
        var folder: String

        @Option(
            parsing: .unconditional,
            help: ArgumentHelp(
                "Start with the first segment that contains this time or a later one: 2026-11-21T08:00:00Z, -2h.", valueName: "time"))
        var since: String?

        @Option(
            parsing: .unconditional, help: ArgumentHelp("Stop after the last segment that contains an earlier time.", valueName: "time"))
        var until: String?

        @Option(
            parsing: .unconditional,
            help: ArgumentHelp(
                "Time zone of --since and --until: Europe/Berlin, +02:00, or SYSTEM for this host's. (default: UTC)", valueName: "zone"))
        var timeZone: String?

        @OptionGroup var access: ArchiveOptions
        @OptionGroup var connection: ConnectionOptions

        /// A file as `--output json` prints it.
        private struct FetchedFile: Encodable {
            var path: String
            var bytes: UInt64
            /// False if the folder had it already.
            var downloaded: Bool
        }

        func validate() throws {
            _ = try access.url(url)
            _ = try times()
        }

        /// - Returns: the selection, and the times that were given for it.
        private func times() throws(ValidationError) -> (filter: TransactionFilter, typed: [TypedTime]) {
            var (start, end): (TypedTime?, TypedTime?)
            do throws(TimeText.ParseError) {
                _ = try TimeText(timeZone: timeZone ?? "UTC")
                if let since { start = try TypedTime(since, option: "--since", timeZone: timeZone) }
                if let until { end = try TypedTime(until, option: "--until", timeZone: timeZone) }
            } catch { throw ValidationError("\(error)") }
            let filter = TransactionFilter(since: start?.microseconds, until: end?.microseconds)
            guard filter.since ?? 0 < filter.until ?? .max else { throw ValidationError("--since must be before --until") }
            return (filter, [start, end].compactMap(\.self))
        }

        func read() throws(ToolError) {
            let (filter, typed): (TransactionFilter, [TypedTime])
            do { (filter, typed) = try times() } catch { throw ToolError(.usage, error.message) }
            if let warning = TypedTime.warning(forTimeZone: timeZone) {
                LogLevel.warning.logLine(warning, tool: "kingbus-ctl", threshold: connection.logLevel)
            }
            for time in typed { try time.confirm(connection) }
            var files: [FetchedFile] = []
            let input = try ArchiveInput(url, try connection.completed(access).store(at: url), selecting: filter, margin: 0) {
                LogLevel.warning.logLine($0, tool: "kingbus-ctl", threshold: connection.logLevel)
            }
            var series = ArchiveSeries(of: input, readsToEnd: false)
            try prepareFolder()
            try checkFolder(isOf: input)
            while let part = try series.next(), !part.followsGap {
                let file = try fetch(part, to: "\(folder)/\(part.fileName)")
                files.append(file)
                guard connection.output == .table else { continue }
                StandardStreams.write(Array("\(file.path)  \(ByteAmount.text(file.bytes))\(file.downloaded ? "" : ", up to date")\n".utf8))
            }
            if files.isEmpty {
                LogLevel.warning.logLine(
                    "the archive has no segment in this time range", tool: "kingbus-ctl", threshold: connection.logLevel)
            }
            if connection.output == .json { StandardStreams.write(try JSON.encode(["files": files]) + [UInt8(ascii: "\n")]) }
        }

        private func prepareFolder() throws(ToolError) {
            do throws(LogError) { try RealFileSystem().createDirectory(folder) } catch { throw ToolError(error) }
            // A node's own files have the same names.
            guard [folder, "\(folder)/.."].allSatisfy({ FileState("\($0)/hardstate") == nil }) else {
                throw ToolError(
                    .usage, file: folder, "the directory belongs to a node's data directory",
                    hint: "specify another directory; to create a data directory, use kingbus-ctl recover --from-archive")
            }
        }

        private static func foreign(_ path: String) -> ToolError {
            ToolError(
                .failure, file: path, "the file exists and is not from this timeline of this archive", hint: "specify another directory")
        }

        /// Readers would take the files of two timelines for one log.
        private func checkFolder(isOf input: ArchiveInput) throws(ToolError) {
            let names: [String]
            do throws(LogError) { names = try RealFileSystem().list(folder) } catch { throw ToolError(error) }
            for path in names.filter({ $0.hasSuffix(".binlog") }).sorted().map({ "\(folder)/\($0)" }) {
                if let start = StoredLog.startState(ofSegment: path), try input.contradicts(start) { throw Self.foreign(path) }
            }
        }

        /// The size of a file, if the segment begins with its entries. Two timelines may part inside a segment.
        private func size(of path: String, ifItBegins part: ArchivedPart) throws(LogError) -> UInt64? {
            let segment = part.segment
            guard StoredLog.startState(ofSegment: path)?.chain == segment.startState.chain,
                let local = try? Segment.reading(RealFileSystem().openDecrypting(path), firstIndex: segment.firstIndex, contents: nil),
                local.byteCount <= segment.byteCount
            else { return nil }
            var reader = SegmentReader(segment: local)
            var last: EntryHeader?
            // The rest of a file that was cut is replaced.
            while let header = try? reader.nextEntry(through: .max) { last = header }
            guard let last, last.chain != part.end?.chain else { return local.byteCount }
            var archived = SegmentReader(segment: segment)
            while let header = try archived.nextEntry(through: last.index) {
                if header.index == last.index { return header.chain == last.chain ? local.byteCount : nil }
            }
            return nil
        }

        private func fetch(_ part: ArchivedPart, to path: String) throws(ToolError) -> FetchedFile {
            let segment = part.segment
            if FileState(path) != nil {
                let byteCount: UInt64?
                do { byteCount = try size(of: path, ifItBegins: part) } catch { throw ToolError(error) }
                guard let byteCount else { throw Self.foreign(path) }
                if byteCount == segment.byteCount { return FetchedFile(path: path, bytes: byteCount, downloaded: false) }
            }
            var output = try OutputFile(path: path, mode: 0o640)
            let meter = connection.meter("downloading", of: segment.byteCount)
            defer { meter?.end() }
            _ = try segment.readChecked { bytes throws(ToolError) in
                try output.write(bytes)
                meter?.add(bytes.byteCount)
            }
            try output.finish()
            return FetchedFile(path: path, bytes: segment.byteCount, downloaded: true)
        }
    }
}
