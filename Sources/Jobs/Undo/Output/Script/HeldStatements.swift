import BinlogInput
import Common

/// SQL that must wait until other SQL is written. What does not fit into memory goes to a temporary file.
struct HeldStatements: ~Copyable {
    private static let memoryBytes = 1 << 20

    private final class Overflow {
        let folder: String
        var file: SeekableFile?
        var count: UInt64 = 0
        var error: ToolError?

        init(in folder: String) { self.folder = folder }

        func append(_ bytes: RawSpan) {
            guard error == nil else { return }
            do throws(ToolError) {
                if file == nil { file = try SeekableFile(temporaryIn: folder) }
                try file?.append(bytes)
                count += UInt64(bytes.byteCount)
            } catch { self.error = error }
        }
    }

    var sink = ByteSink(capacity: memoryBytes)
    private let overflow: Overflow

    init(temporaryFolder: String) {
        let overflow = Overflow(in: temporaryFolder)
        self.overflow = overflow
        sink.drain = { overflow.append($0) }
    }

    /// Appends all statements to an output, and forgets them.
    mutating func move(to output: inout ByteSink) throws(ToolError) {
        defer { removeAll() }
        if let error = overflow.error { throw error }
        for offset in stride(from: 0, to: overflow.count, by: Self.memoryBytes) {
            try overflow.file?.read(offset, min(Self.memoryBytes, Int(overflow.count - offset)), into: &output)
        }
        output.append(sink)
    }

    mutating func removeAll() {
        sink.removeAll(keeping: Self.memoryBytes)
        overflow.file = nil
        overflow.count = 0
    }
}
