import BinlogReader
import Common
import Glibc

/// Splits a file of a dump into comments and statements. Its memory is bounded, unless ``holdsLongStatements`` is set.
///
/// Dumps end each statement at the end of a line, and escape the line ends in values. So no quotes have to be followed.
final class SQLDumpReader: NameFolding {
    enum Piece: Hashable {
        /// A line without its `--`.
        case comment(String)
        /// The text is in ``SQLDumpReader/statement``.
        case statement(SQLDumpStatement)
    }

    /// MySQL's limit for a packet.
    private static let maxStatementBytes = 1 << 30
    private static let beginningBytes = 4096
    /// Enough for a definer and two names.
    private static let headBytes = 2048
    private static let keptBytes = 4 << 20
    /// So much of a long statement's beginning is held. That is enough for a definition, and for a set of GTIDs.
    private static let heldBytes = 16 << 20
    /// So much of its end is held, for the delimiter.
    private static let tailBytes = 64
    /// How lines begin that are not SQL and do no harm. Most of them are in the file if stderr was redirected, too.
    private static let remarks = [
        "Warning: ", "WARNING: ", "mysqldump: [Warning]", "mysqldump: [Note]", "mysqldump: Deprecated", "/*M!999999\\-", "/*!999999\\-",
    ]
    private static let tools = ["mysqldump: ", "mariadb-dump: "]

    /// The first bytes of the file, after it was unpacked.
    let beginning: [UInt8]
    /// The last statement, without its delimiter. It lacks ``skippedCount`` bytes from its middle.
    private(set) var statement = ByteSink()
    private(set) var skippedCount: Int = 0
    /// Whether ``statement`` is always whole. It can have 1 GiB.
    var holdsLongStatements: Bool = false
    /// Gets the bytes of a long statement while it is read, in their order, up to its ``rest``.
    var takePart: ((RawSpan) throws(ToolError) -> Void)?
    /// The line at which the last piece begins, from 1.
    private(set) var line: Int = 0
    /// The database of names without one. A USE changes it.
    var database: String = "" { didSet { lastInsert = nil } }
    /// Whether a delimiter counts only as the last byte of its line. mydumper writes a space after those inside of routines.
    var keepsSpaces: Bool = false
    private var input: ByteInput
    let ignoresLetterCase: Bool
    private var lineCount = 0
    private var delimiter = Array(";".utf8)
    /// The beginning of the last INSERT, up to and with the space after its table. A dump may have an INSERT for each row.
    private var lastInsert: (text: [UInt8], piece: Piece)?

    init(_ input: consuming ByteInput, ignoresLetterCase: Bool) throws(ToolError) {
        let count = min(try input.fill(atLeast: Self.beginningBytes), Self.beginningBytes)
        let beginning = input.bytes(count).array
        if beginning.starts(with: [0xEF, 0xBB, 0xBF]) { _ = try input.skip(3) }
        (self.beginning, self.ignoresLetterCase) = (beginning, ignoresLetterCase)
        self.input = input
    }

    /// The bytes of the statement that ``takePart`` has not got. They are valid until the next piece is read.
    var rest: UnsafeRawBufferPointer {
        UnsafeRawBufferPointer(rebasing: statement.unsafeBytes.dropFirst(skippedCount == 0 ? 0 : Self.heldBytes))
    }

    /// The first bytes of the statement.
    func text(upTo count: Int) -> [UInt8] { Array(statement.unsafeBytes.prefix(count)) }

    /// The same as a string.
    func head(_ count: Int = 400) -> String { String(decoding: statement.unsafeBytes.prefix(count), as: UTF8.self) }

    func begins(with text: String) -> Bool { statement.unsafeBytes.starts(with: text.utf8) }

    /// - Returns: nil at the end of the file.
    /// - Throws: `damaged` if the file ends inside a statement, or has an error message of its tool.
    func next() throws(ToolError) -> Piece? {
        repeat {
            statement.removeAll(keeping: Self.keptBytes)
            skippedCount = 0
            line = lineCount + 1
            guard try appendLine() else { return nil }
            if let lastInsert, statement.unsafeBytes.starts(with: lastInsert.text) {
                try appendLines(upTo: delimiter)
                return lastInsert.piece
            }
            if begins(with: "--") { return .comment(String(head(1000).dropFirst(2).drop { $0 == " " })) }
            if begins(with: "DELIMITER "), statement.count > "DELIMITER ".utf8.count {
                delimiter = Array(statement.unsafeBytes.dropFirst("DELIMITER ".utf8.count).prefix(8))
                statement.removeAll()
            }
        } while try isRemark()
        // --set-gtid-purged=COMMENTED
        try appendLines(upTo: begins(with: "/* SET @@GLOBAL.GTID_PURGED") ? Array("*/".utf8) : delimiter)
        let kind = SQLDumpStatement(text(upTo: Self.headBytes), in: database, folded: folded)
        if case .use(let name) = kind { database = name }
        if case .rows(let table) = kind, let end = text(upTo: Self.headBytes).firstRange(of: "\(SQLText.identifier(table.table)) ".utf8) {
            lastInsert = (text(upTo: end.upperBound), .statement(kind))
        }
        return .statement(kind)
    }

    private func isRemark() throws(ToolError) -> Bool {
        guard statement.count > 0, !Self.remarks.contains(where: begins) else { return true }
        guard Self.tools.contains(where: begins) else { return false }
        // Without the privilege PROCESS, mysqldump prints this and goes on.
        guard !head().contains("when trying to dump tablespaces") else { return true }
        throw ToolError(.damaged, file: input.path, "line \(line) is an error message: \(head(200))")
    }

    /// Reads the rest of a statement, and removes its delimiter.
    private func appendLines(upTo end: [UInt8]) throws(ToolError) {
        while !statement.unsafeBytes.suffix(end.count).elementsEqual(end) {
            statement.append(UInt8(ascii: "\n"))
            guard try appendLine() else {
                throw ToolError(.damaged, file: input.path, "unexpected end of file in the statement on line \(line)")
            }
        }
        statement.truncate(to: statement.count - end.count)
    }

    private func skipMiddle() throws(ToolError) {
        let (part, tail) = (UnsafeRawBufferPointer(rebasing: rest.dropLast(Self.tailBytes)), Array(rest.suffix(Self.tailBytes)))
        try takePart?(part.bytes)
        skippedCount += statement.count - Self.heldBytes - Self.tailBytes
        statement.truncate(to: Self.heldBytes)
        for byte in tail { statement.append(byte) }
    }

    /// The buffered bytes up to and with the next line end; nil if there is none.
    private static func lineLength(in input: borrowing ByteInput) -> Int? {
        input.bytes(input.bufferedCount).withUnsafeBytes { bytes in
            bytes.baseAddress.flatMap { base in memchr(base, 0x0A, bytes.count).map { UnsafeRawPointer($0) - base + 1 } }
        }
    }

    /// Appends a line without its end. Returns false at the end of the file.
    private func appendLine() throws(ToolError) -> Bool {
        var start = statement.count
        var isComplete = false
        while !isComplete, case let count = try input.fill(atLeast: 1), count > 0 {
            let length = Self.lineLength(in: input)
            isComplete = length != nil
            _ = try input.move(length ?? count, into: &statement)
            guard statement.count + skippedCount <= Self.maxStatementBytes else {
                throw ToolError(.damaged, file: input.path, "the statement on line \(line) exceeds 1 GiB")
            }
            guard !holdsLongStatements, statement.count > Self.heldBytes + Self.tailBytes else { continue }
            try skipMiddle()
            start = min(start, Self.heldBytes)
        }
        guard statement.count > start else { return false }
        lineCount += 1
        var end = statement.count
        while end > start, case let last = statement.unsafeBytes[end - 1], last == 0x0A || !keepsSpaces && (last == 0x0D || last == 0x20) {
            end -= 1
        }
        statement.truncate(to: end)
        return true
    }
}

extension ToolError {
    /// The refusal of a backup, if this error says that one of its files is damaged.
    func asRefusal(of backup: String) -> ToolError {
        guard code == .damaged else { return self }
        return .unusable(backup, "is truncated or corrupt: \(file == backup ? reason : message)", "use another backup")
    }
}
