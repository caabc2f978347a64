import Common
import Glibc
import Terminal

/// The file, or stdout, for all output.
final class ResultFile: @unchecked Sendable {  // Only the thread whose turn it is uses it.
    /// What happens to the output while a name of `--redact` has matched no column.
    enum Hold {
        /// It waits from the first row on. If it exceeds its limit, the command is refused.
        case stream
        /// All of it waits. If it exceeds its limit, it is discarded.
        case repeatable
        /// It is discarded. The reading ends when all names have matched.
        case discarded
    }

    /// The limit of the output that waits in memory.
    private static let maxHeldBytes: Int = 32 << 20

    private var file: OutputFile
    private var hold: (mode: Hold, redaction: Redaction)?
    private var held: ByteSink = ByteSink(capacity: 1 << 10)

    init(descriptor: Int32 = STDOUT_FILENO) { file = OutputFile(descriptor: descriptor) }

    init(_ file: consuming OutputFile) { self.file = file }

    func write(_ bytes: RawSpan) throws(ToolError) {
        guard let (mode, redaction) = hold else { return try file.write(bytes) }
        let isMatched = redaction.isMatched
        let refusal = redaction.refusal
        if isMatched, let refusal { throw refusal }
        guard mode != .discarded else {
            if isMatched { throw ToolError(.outputClosed, "the search for the columns of --redact is complete") }
            return
        }
        if isMatched || mode == .stream && refusal == nil {
            try writeHeld()
            return try file.write(bytes)
        }
        if held.count + bytes.byteCount <= Self.maxHeldBytes { return held.append(bytes) }
        if mode == .stream, let refusal { throw refusal }
        hold?.mode = .discarded
        held.removeAll()
    }

    /// Keeps rows from being written while ``Redaction/refusal`` is set.
    func hold(_ mode: Hold, for redaction: Redaction) { hold = (mode, redaction) }

    /// Why rows are not written; nil if they are.
    var refusal: ToolError? { hold?.redaction.refusal }

    /// Ends ``hold(_:for:)``, and writes the output that has waited.
    ///
    /// - Returns: false if the output was discarded.
    func release() throws(ToolError) -> Bool {
        guard hold.take()?.mode != .discarded else { return false }
        try writeHeld()
        return true
    }

    private func writeHeld() throws(ToolError) {
        guard held.count > 0 else { return }
        defer { held.removeAll() }
        try file.write(held.bytes)
    }

    /// Completes the output. A result file gets its final name only now.
    func finish() throws(ToolError) { try file.finish() }
}
