import BinlogInput
import BinlogReader
import Common
import Glibc

/// Splits a file of mysqldump into comments and statements. It needs memory for one statement.
///
/// mysqldump ends each statement at the end of a line, and escapes the line ends in values. So no quotes have to be followed.
final class DumpReader {
    enum Piece: Hashable {
        /// A line without its `--`.
        case comment(String)
        /// The text is in ``DumpReader/statement``.
        case statement
    }

    /// MySQL's limit for a packet.
    private static let maxStatementBytes = 1 << 30
    private static let beginningBytes = 4096
    private static let keptBytes = 4 << 20
    /// How mysqldump's warnings begin. They are in the file if stderr was redirected, too.
    private static let warnings = ["Warning: ", "mysqldump: [Warning]", "mysqldump: [Note]"]

    /// The first bytes of the file.
    let beginning: [UInt8]
    /// The last statement, without its delimiter.
    private(set) var statement = ByteSink()
    /// The line at which the last piece begins, from 1.
    private(set) var line: Int = 0
    var input: ByteInput
    private var lineCount = 0
    private var delimiter = Array(";".utf8)

    /// - Parameter path: a plain or compressed file, or `-` for stdin.
    init(_ path: String) throws(ToolError) {
        var input = try ByteInput(path: path, expands: true)
        let count = min(try input.fill(atLeast: Self.beginningBytes), Self.beginningBytes)
        beginning = input.bytes(count).array
        if beginning.starts(with: [0xEF, 0xBB, 0xBF]) { _ = try input.skip(3) }
        self.input = input
    }

    /// The first bytes of the statement, as text.
    func head(_ count: Int = 400) -> String { String(decoding: statement.unsafeBytes.prefix(count), as: UTF8.self) }

    /// - Returns: nil at the end of the file.
    /// - Throws: `damaged` if the file ends inside a statement.
    func next() throws(ToolError) -> Piece? {
        repeat {
            statement.removeAll(keeping: Self.keptBytes)
            guard try appendLine() else { return nil }
            line = lineCount
            if begins(with: "--") { return .comment(String(head(1000).dropFirst(2).drop { $0 == " " })) }
            if begins(with: "DELIMITER "), statement.count > "DELIMITER ".utf8.count {
                delimiter = Array(statement.unsafeBytes.dropFirst("DELIMITER ".utf8.count).prefix(8))
                statement.removeAll()
            }
        } while statement.count == 0 || Self.warnings.contains(where: begins)
        // --set-gtid-purged=COMMENTED
        let end = begins(with: "/* SET @@GLOBAL.GTID_PURGED") ? Array("*/".utf8) : delimiter
        while !statement.unsafeBytes.suffix(end.count).elementsEqual(end) {
            statement.append(UInt8(ascii: "\n"))
            guard try appendLine() else { throw ToolError(.damaged, file: input.path, "it ends inside the statement of line \(line)") }
        }
        statement.truncate(to: statement.count - end.count)
        return .statement
    }

    func begins(with text: String) -> Bool { statement.unsafeBytes.starts(with: text.utf8) }

    /// The buffered bytes up to and with the next line end; nil if there is none.
    private static func lineLength(in input: borrowing ByteInput) -> Int? {
        input.bytes(input.bufferedCount).withUnsafeBytes { bytes in
            bytes.baseAddress.flatMap { base in memchr(base, 0x0A, bytes.count).map { UnsafeRawPointer($0) - base + 1 } }
        }
    }

    /// Appends a line without the spaces at its end. Returns false at the end of the file.
    private func appendLine() throws(ToolError) -> Bool {
        let start = statement.count
        var isComplete = false
        while !isComplete, case let count = try input.fill(atLeast: 1), count > 0 {
            let length = Self.lineLength(in: input)
            isComplete = length != nil
            _ = try input.move(length ?? count, into: &statement)
            guard statement.count <= Self.maxStatementBytes else {
                throw ToolError(.damaged, file: input.path, "the statement of line \(line) is longer than 1 GiB")
            }
        }
        guard statement.count > start else { return false }
        lineCount += 1
        statement.truncate(
            to: statement.count - statement.unsafeBytes[start...].reversed().prefix { [0x0A, 0x0D, 0x20].contains($0) }.count)
        return true
    }
}
