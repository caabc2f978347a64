import LogFormat
import MySQLWire
import NodeBase

/// Lists binlog files in the order of the log.
struct BinlogFileList {
    /// Each file leaves at least its FORMAT_DESCRIPTION in the log, or the ROTATE that leads to it.
    private static let minFileBytes: UInt64 = 200

    /// An element is nil if a later file has the same name.
    private var files: [BinlogFiles.File?] = []
    private var indexes: [[UInt8]: Int] = [:]

    /// Appends events that may belong to the last file. A gap in the file consists of transactions that an operator has skipped.
    mutating func append(_ part: FilePart) {
        if let last = files.last.flatMap({ $0 }), last.name == part.file, part.start >= last.byteCount {
            files[files.count - 1]?.byteCount = part.end
        } else {
            append(BinlogFiles.File(name: part.file, start: part.start, byteCount: part.end))
        }
    }

    /// Appends the file in which a segment begins, unless that is the last one.
    mutating func append(_ start: UpstreamPosition) {
        if files.last.flatMap({ $0 })?.name == start.file, start.offset > BinlogDumpGTIDCommand.firstEventPosition { return }
        append(BinlogFiles.File(name: start.file, start: start.offset, byteCount: start.offset))
    }

    /// Appends the files up to `end`, for a part of the log that has not been read.
    ///
    /// A server numbers its files without gaps. So the names between two known ones are known, too, but not the sizes of these files.
    ///
    /// - Parameter logBytes: the most bytes that the log can have in this part.
    mutating func fill(to end: UpstreamPosition, logBytes: UInt64) {
        guard let last = files.last.flatMap({ $0 }) else { return }
        if last.name != end.file {
            let start = BinlogDumpGTIDCommand.firstEventPosition
            for name in UpstreamPosition.files(after: last.name, through: end.file, atMost: logBytes / Self.minFileBytes) {
                append(BinlogFiles.File(name: name, start: start, byteCount: 0))
            }
        }
        if files.last.flatMap({ $0 })?.name == end.file { files[files.count - 1]?.byteCount = end.offset }
    }

    private mutating func append(_ file: BinlogFiles.File) {
        if let older = indexes.updateValue(files.count, forKey: file.name) { files[older] = nil }
        files.append(file)
    }

    /// - Parameter end: the position of the upstream's next event.
    func files(endingAt end: UpstreamPosition) -> [BinlogFiles.File] {
        var list = self
        if files.last.flatMap({ $0 })?.name != end.file {
            list.append(BinlogFiles.File(name: end.file, start: end.offset, byteCount: end.offset))
        }
        list.files[list.files.count - 1]?.byteCount = end.offset
        return list.files.compactMap { $0 }
    }
}
