import Common
import Glibc
import Terminal

/// The file, or stdout, for all output.
final class ResultFile: @unchecked Sendable {  // Only the thread whose turn it is uses it.
    private var file: OutputFile

    init(descriptor: Int32 = STDOUT_FILENO) { file = OutputFile(descriptor: descriptor) }

    init(_ file: consuming OutputFile) { self.file = file }

    func write(_ bytes: RawSpan) throws(ToolError) { try file.write(bytes) }

    /// Completes the output. A result file gets its final name only now.
    func finish() throws(ToolError) { try file.finish() }
}
