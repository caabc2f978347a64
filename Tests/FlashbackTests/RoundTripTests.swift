import BinlogInput
import Common
import Foundation
import TestSupport
import Testing

@testable import Undo

@Suite struct RoundTripTests {
    @Test("each transaction, statement and row is undone, from the last to the first", arguments: Corpus.files)
    func once(file: Corpus.File) throws {
        let folder = try TemporaryFolder()
        try Self.undo(file, in: folder, to: "undo")
        let original = try RowChanges.read(file.path(folder), excluding: file.excluded).transactions
        let undone = try RowChanges.read(folder.path("undo")).transactions
        #expect(undone == original.reversed().map { $0.reversed().map { $0.reversed().map(\.reversed) } })
        #expect(!undone.isEmpty)
    }

    @Test("undoing twice gives the original row changes", arguments: Corpus.files)
    func twice(file: Corpus.File) throws {
        let folder = try TemporaryFolder()
        try Self.undo(file, in: folder, to: "undo")
        var undo = UndoEngine(output: .binlog)
        // MySQL 5.5 does not log whether foreign keys refer to a table.
        undo.ignoresCascades = true
        try undo.undo([folder.path("undo")], to: folder.path("redo"))
        let original = try RowChanges.read(file.path(folder), excluding: file.excluded).transactions
        #expect(try RowChanges.read(folder.path("redo")).transactions == original)
    }

    @Test(
        "the result does not depend on the size of blocks, or on whether payloads are in memory", .enabled(if: runsAllTests),
        arguments: Corpus.files)
    func blocks(file: Corpus.File) throws {
        let folder = try TemporaryFolder()
        try Self.undo(file, in: folder, to: "whole")
        for blockBytes in [1, 200, 1000] {
            try Self.undo(file, in: folder, blockBytes: blockBytes, maxMemory: blockBytes, to: "cut")
            #expect(try folder.bytes("cut") == folder.bytes("whole"))
        }
    }

    @Test("partial changes of large documents are undone row by row")
    func largeJSON() throws {
        func document(_ text: String) -> [UInt8] {
            // One string in an array of the large format.
            var bytes: [UInt8] = [3, 1, 0, 0, 0]
            let count = text.utf8.count
            bytes.append(littleEndian: UInt32(13 + 3 + count))
            bytes += [12, 13, 0, 0, 0, UInt8(count & 0x7f) | 0x80, UInt8(count >> 7 & 0x7f) | 0x80, UInt8(count >> 14)]
            return bytes + Array(text.utf8)
        }
        var script = BinlogScript()
        script.begin()
        script.table(1, "t", [.tiny("id"), .json("j")])
        // Table id, flags, no extra data, and two columns, which are in both images.
        var body: [UInt8] = [1, 0, 0, 0, 0, 0, 17, 0, 2, 0, 2, 3, 3]
        for id: UInt8 in 1...2 {
            let old = document(String(repeating: "x", count: 700_000))
            body += [0, id]
            body.append(littleEndian: UInt32(old.count))
            body += old
            // The only JSON column has partial changes: a null before the string.
            let change: [UInt8] = [1, 4] + Array("$[0]".utf8) + [2, 4, 0]
            body += [1, 1, 0, id]
            body.append(littleEndian: UInt32(change.count))
            body += change
        }
        script.add(.partialUpdateRows, body)
        script.commit()
        let folder = try TemporaryFolder()
        let original = try RowChanges.read(folder.write(script.bytes)).transactions
        _ = try folder.undo(script)
        let undone = try RowChanges.read(folder.path("undo")).transactions
        // A failure's text would be megabytes long.
        let isReversed = undone == original.reversed().map { $0.reversed().map { $0.reversed().map(\.reversed) } }
        #expect(isReversed && original[0][0].map { $0.after?[1].hasPrefix("[null, \"xxx") } == [true, true])
    }

    @Test("files are undone from the last to the first")
    func several() throws {
        let folder = try TemporaryFolder()
        let files = Corpus.files.filter { ["mysql-5.7-form-gtid.000002", "mysql-5.7-form-gtid.000003"].contains($0.name) }
        try UndoEngine.rowsOnly.undo(files.map { try $0.path(folder) }, to: folder.path("undo"))
        let original = try files.flatMap { try RowChanges.read($0.path(folder)).transactions }
        let undone = try RowChanges.read(folder.path("undo")).transactions
        #expect(undone == original.reversed().map { $0.reversed().map { $0.reversed().map(\.reversed) } })
    }

    /// Undoes the rows of a file as far as possible.
    private static func undo(
        _ file: Corpus.File, in folder: TemporaryFolder, blockBytes: Int = BlockList.defaultBlockBytes, maxMemory: Int = 1 << 20,
        to name: String
    ) throws {
        var undo = UndoEngine.rowsOnly
        undo.blockBytes = blockBytes
        undo.maxMemory = maxMemory
        // Some files name a next one, or have statements without row images.
        undo.trustsValues = true
        undo.transactions.excluded = try file.excluded
        let (plan, verdict) = try undo.examine([file.path(folder)])
        // Some excluded transactions change the same rows. That does not matter here, because no server applies the output.
        try #require(verdict.blockers.allSatisfy { $0.obstacle.isOfLaterChange }, "\(verdict.blockers)")
        try undo.write(plan, to: folder.path(name))
    }
}
