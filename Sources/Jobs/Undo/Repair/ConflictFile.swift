import Common
import Glibc

/// The rows that need a decision, as one line of JSON each. The file is created with the first of them, and no file is ever replaced.
final class ConflictFile {
    struct Conflict {
        let change: RowChanges.Change
        let present: RowImages.Image?
        let reason: String
        let gtid: String
        /// The transaction that has changed the row since; nil if the log does not show one.
        let changedBy: String?
        let isOverwritten: Bool
    }

    private static let bufferBytes = 64 << 10
    private static let maxSuffix = 10_000

    /// The file that the user has named; lines are appended to it.
    private let named: String?
    private let stem: String
    private(set) var path: String?
    private var descriptor: Int32 = -1
    private var lines = ByteSink(capacity: bufferBytes)
    private var isSynced = true

    /// - Parameter stem: The name of the file without its ending, if the user has not named one.
    /// - Throws: if the named file cannot be written. That must be known before any row is changed.
    init(path named: String?, stem: String, temporaryFolder: String) throws(ToolError) {
        self.named = named
        self.stem = access(".", W_OK) == 0 ? stem : "\(temporaryFolder)/\(stem)"
        guard let named else { return }
        let folder = named.lastIndex(of: "/").map { String(named[...$0]) } ?? "."
        guard access(access(named, F_OK) == 0 ? named : folder, W_OK) == 0 else { throw Self.error(named) }
    }

    deinit {
        try? flush()
        if descriptor >= 0 { close(descriptor) }
    }

    private static func error(_ path: String) -> ToolError {
        ToolError(
            .failure, file: path, "cannot be written: \(String(cString: strerror(errno)))", hint: "specify another file with --conflicts")
    }

    private func create() throws(ToolError) {
        for suffix in 1...Self.maxSuffix {
            let name = named ?? "\(stem)\(suffix == 1 ? "" : "-\(suffix)").jsonl"
            descriptor = open(name, O_WRONLY | O_CREAT | O_APPEND | O_CLOEXEC | (named == nil ? O_EXCL : 0), 0o600)
            guard descriptor < 0 else { return path = name }
            guard errno == EEXIST, suffix < Self.maxSuffix else { throw Self.error(name) }
        }
    }

    func append(_ conflict: Conflict, _ images: RowImages) throws(ToolError) {
        if descriptor < 0 { try create() }
        let (change, table) = (conflict.change, conflict.change.table)
        func append(_ label: StaticString, _ text: String?) {
            lines.append(label)
            if let text { lines.append(jsonString: text) } else { lines.append("null") }
        }
        func append(_ label: StaticString, _ image: RowImages.Image?, count: Int) {
            lines.append(label)
            guard let image else { return lines.append("null") }
            for (position, column) in table.layout.columns.prefix(count).enumerated()
            where position == 0 || images.knows(position, of: image) {
                append(position == 0 ? "{" : ",", table.names[position])
                lines.append(":")
                column.readBack.appendJSON(images.value(position, of: image), of: table.layout.map.columns[column.index], to: &lines)
            }
            lines.append(count == 0 ? "{}" : "}")
        }
        append("{\"table\":", "\(table.layout.name.database).\(table.layout.name.table)")
        append(",\"key\":", change.after ?? change.before, count: table.layout.identityCount)
        append(",\"reason\":", conflict.reason)
        append(",\"gtid\":", conflict.gtid)
        append(",\"changed_by\":", conflict.changedBy)
        append(",\"old\":", change.before, count: table.writtenCount)
        append(",\"wrong\":", change.after, count: table.writtenCount)
        append(",\"present\":", conflict.present, count: table.writtenCount)
        lines.append(conflict.isOverwritten ? ",\"overwritten\":true}\n" : ",\"overwritten\":false}\n")
        isSynced = false
        if lines.count >= Self.bufferBytes { try flush() }
    }

    /// Writes the lines, so that an interrupted repair leaves them.
    func flush() throws(ToolError) {
        defer { lines.removeAll(keeping: Self.bufferBytes) }
        var rest = lines.unsafeBytes[...]
        while !rest.isEmpty {
            let count = write(descriptor, UnsafeRawBufferPointer(rebasing: rest).baseAddress, rest.count)
            guard count >= 0 || errno == EINTR else { throw Self.error(path ?? stem) }
            rest = rest.dropFirst(max(0, count))
        }
    }

    /// Brings the lines to the disk.
    func sync() throws(ToolError) {
        guard !isSynced else { return }
        try flush()
        // A pipe and a terminal cannot be synced.
        guard fsync(descriptor) == 0 || errno == EINVAL else { throw Self.error(path ?? stem) }
        isSynced = true
    }
}
