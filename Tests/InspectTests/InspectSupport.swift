import ArgumentParser
import BinlogInput
import Common
import Foundation
import TestSupport
import Testing

@testable import binlog_inspect

/// The output of an inspection, and its error.
struct Inspected {
    var lines: [String]
    var error: ToolError?

    /// Lines about events, without comments, rows, and events in compressed ones.
    var events: [String] {
        lines.filter { !$0.hasPrefix("#") && !$0.hasPrefix(Self.rowIndent) && $0.split(separator: " ").first != "-" }
    }
    /// Lines about the images of rows, which begin with `+` or `-`.
    var rows: [String] { lines.filter { $0.hasPrefix(Self.rowIndent) }.map { String($0.dropFirst(Self.rowIndent.count)) } }
    var comments: [String] { lines.filter { $0.hasPrefix("#") } }

    private static let rowIndent = String(repeating: " ", count: 14)

    init(_ inputs: [String], _ options: InspectOptions = InspectOptions()) throws {
        let folder = try TemporaryFolder()
        let path = folder.path("out")
        #expect(FileManager.default.createFile(atPath: path, contents: nil))
        let handle = try #require(FileHandle(forWritingAtPath: path))
        var inspection = Inspection(of: inputs, options, output: ResultFile(descriptor: handle.fileDescriptor))
        do throws(ToolError) { try inspection.run() } catch { self.error = error }
        try handle.close()
        let format = options.print.format
        lines = try Self.lines(of: try Data(contentsOf: URL(filePath: path)), endAtCRLF: format == .csv) {
            // In SQL, statements keep their character set. Everything else is UTF-8.
            if format == .sql { return String(decoding: $0, as: UTF8.self) }
            guard let line = String(validating: $0, as: UTF8.self) else { throw CocoaError(.fileReadInapplicableStringEncoding) }
            return line
        }
    }

    /// Leaves out empty lines. Without optimisation, `split` needs seconds for each megabyte.
    private static func lines(of data: Data, endAtCRLF: Bool, decode: (UnsafeBufferPointer<UInt8>) throws -> String) throws -> [String] {
        try data.withUnsafeBytes { raw in
            guard let bytes = raw.baseAddress?.assumingMemoryBound(to: UInt8.self) else { return [] }
            var (lines, start, next) = ([String](), 0, 0)
            while start < raw.count {
                var end = memchr(bytes + next, 10, raw.count - next).map { UnsafeRawPointer($0) - UnsafeRawPointer(bytes) } ?? raw.count
                next = end + 1
                if end < raw.count, end > start, bytes[end - 1] == 13 {
                    guard endAtCRLF else { continue }
                    end -= 1
                }
                if end > start { lines.append(try decode(UnsafeBufferPointer(start: bytes + start, count: end - start))) }
                start = next
            }
            return lines
        }
    }
}

extension Corpus {
    /// Omits the transaction with JSON that SQL cannot write exactly, if the format is SQL.
    ///
    /// - Parameter number: 11 in `rows-mysql-9.7.4-full.000001`, and 41 in `rows-mysql-9.7.4-minimal.000001`.
    static func filter(for format: PrintOptions.Format, number: Int = 11) throws -> TransactionFilter {
        try FilterOptions.parse(format == .sql ? ["--exclude-gtid", "bea2301e-e585-11f1-805c-02fc00000001:\(number)"] : []).transactions()
    }

    /// Each file with its number of events.
    static let files: [(name: String, eventCount: Int)] = [
        ("mysql-5.5-form.000001", 28), ("mysql-5.7-form-gtid.000001", 31), ("mysql-5.7-form-gtid.000002", 13),
        ("mysql-5.7-form-gtid.000003", 17), ("mysql-5.7-form-nochecksum.000002", 28), ("mysql-9.7.4-anonymous.000001", 31),
        ("mysql-9.7.4-relay.000002", 34), ("mysql-9.7.4-shapes.000001", 156), ("mysql-9.7.4-shapes.000002", 11),
        ("mysql-9.7.4-statements.000001", 90), ("mariadb-10.11.19-shapes.000001", 149),
        ("mariadb-10.11.19-compressed.000002", 36), ("mariadb-10.11.19-nochecksum.000004", 10), ("mariadb-10.11.19-decrypted.000001", 7),
    ]
}
