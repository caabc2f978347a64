import Common
import TestSupport
import Testing

@testable import binlog_inspect

@Suite struct CSVTests {
    /// The cells from `type` to `new` of each line.
    private func changes(in file: ScriptedFile) throws -> [String] {
        var options = InspectOptions(threadCount: 3)
        options.print = PrintOptions(format: .csv)
        let folder = try TemporaryFolder()
        let shown = try Inspected([folder.write(file.bytes)], options)
        #expect(shown.error == nil)
        return shown.lines.dropFirst().map { line in
            let cells: [Substring] = line.split(separator: ",", omittingEmptySubsequences: false)
            return cells.dropFirst(6).dropLast(3).joined(separator: ",")
        }
    }

    @Test("a line has the columns of the row's first image, and one value that has changed")
    func images() throws {
        var file = ScriptedFile()
        file.query("BEGIN")
        file.table(types: [.tiny, .tiny, .tiny])
        // The table, no flags, no extra data, and three columns. Then come the bitmaps of the columns, and the images.
        let head: [UInt8] = [7, 0, 0, 0, 0, 0, 0, 0, 2, 0, 3]
        file.add(.writeRows, head + [0b101, 0, 1, 0xff, 0b10, 2])
        file.add(.updateRows, head + [0b110, 0b111, 0, 2, 3, 0, 1, 2, 4])
        file.add(.deleteRows, head + [0b100, 0, 4])
        file.commit()
        let expected: [String] = [
            #"insert,"'@1=1, @3=-1 (255)","'@1",,1"#, #"insert,"'@1=1, @3=-1 (255)","'@3",,"'-1 (255)""#,
            #"insert,"'@1=2, @3=NULL","'@1",,2"#, #"insert,"'@1=2, @3=NULL","'@3",,NULL"#,
            #"update,"'@2=2, @3=3","'@1",,1"#, #"update,"'@2=2, @3=3","'@3",3,4"#,
            #"delete,"'@3=4","'@3",4,"#,
        ]
        #expect(try changes(in: file) == expected)
    }
}
