import BinlogInput
import Common
import TestSupport
import Testing

@testable import Undo

/// Transactions that a replica has divided between relay logs.
@Suite struct RelayLogTests {
    private static func undone(_ inputs: [String], _ undo: UndoEngine = .rowsOnly) throws -> [[[RowChange]]] {
        let folder = try TemporaryFolder()
        try undo.undo(inputs, to: folder.path("undo"))
        return try RowChanges.read(folder.path("undo")).transactions
    }

    @Test("a transaction of several relay logs is undone once, and as one", arguments: Corpus.dividedRelayLogs + [Corpus.resentRelayLogs])
    func divided(name: String) throws {
        let transactions = try Self.undone(Corpus.relayLogs(name))
        #expect(transactions.map { $0.map(\.count) } == [[7], [7]])
        let keys = transactions.joined().joined().compactMap { $0.before?.first.flatMap { Int($0) } }
        #expect(keys == Set(keys).sorted(by: >) && keys.count == 14)
    }

    @Test("a part of a transaction is not undone", arguments: Corpus.dividedRelayLogs)
    func missing(name: String) throws {
        let files = Corpus.relayLogs(name)
        func blockers(_ numbers: Int...) throws -> [String] {
            try UndoEngine.rowsOnly.examine(numbers.map { files[$0] }).verdict.blockers.map {
                "\($0.file.suffix(1)): \($0.reason.prefix(20))"
            }
        }
        #expect(try blockers(0, 1) == ["3: the file ends inside"])
        #expect(try blockers(1, 2) == ["3: the relay log starts"])
        #expect(try blockers(0, 2) == ["2: the file ends inside", "4: the relay log starts"])
    }

    @Test("the names show the order of relay logs if the replica has forgotten which GTIDs it has received")
    func order() throws {
        let files = (1...2).map { Corpus.path("relay-reset-mysql-5.7.20.00000\($0)") }
        #expect(try UndoEngine.rowsOnly.examine(files).verdict.transactionCount == 1)
        let reversed = Array(Corpus.relayLogs("relay-mysql-9.7.4").reversed())
        let error = #expect(throws: ToolError.self) { try UndoEngine.rowsOnly.examine(reversed) }
        #expect(error?.reason.contains("in chronological order") == true)
    }

    @Test("relay logs in the wrong order are refused if their names do not show the order")
    func renamed() throws {
        let folder = try TemporaryFolder()
        let later = try folder.write(Corpus.bytes("relay-mysql-9.7.4.000004"), "later")
        let earlier = try folder.write(Corpus.bytes("relay-mysql-9.7.4.000002"), "earlier")
        let error = #expect(throws: ToolError.self) { try UndoEngine.rowsOnly.examine([later, earlier]) }
        #expect(error?.reason.contains("in chronological order") == true)
    }

    @Test("the transactions after the rest of one can be undone")
    func later() throws {
        let files = Array(Corpus.relayLogs("relay-mariadb-10.11").dropFirst())
        var byPosition = UndoEngine.rowsOnly
        byPosition.startPosition = 1495
        var byGTID = UndoEngine.rowsOnly
        byGTID.transactions.includedMariaDB = try MariaDBGTIDSet(parsing: "0-21610-4")
        for undo in [byPosition, byGTID] { #expect(try Self.undone(files, undo).map { $0.map(\.count) } == [[7]]) }
    }

    @Test(
        "the result is the same wherever a relay log ends",
        arguments: Corpus.files.filter {
            $0.name.hasSuffix("shapes.000001") || $0.name.contains("compressed") || $0.name.contains("statements")
        })
    func everywhere(file: Corpus.File) throws {
        let folder = try TemporaryFolder()
        let bytes = try Corpus.bytes(file.name)
        var undo = UndoEngine.rowsOnly
        // The files have statements without row images, and the last relay log names a next one.
        undo.trustsValues = true
        undo.transactions.excluded = try file.excluded
        let divided = try Self.undone(folder.relayLogs(of: Array(bytes[..<(file.end ?? bytes.count)])), undo)
        #expect(try divided == Self.undone([file.path(folder)], undo) && !divided.isEmpty)
    }

    @Test(
        "an obstacle is reported with the file and the position of its event",
        arguments: ["changes-mysql-9.7.4.000002", "changes-mariadb-10.11.000002"])
    func places(name: String) throws {
        let folder = try TemporaryFolder()
        let blockers = try UndoEngine.rowsOnly.examine(folder.relayLogs(of: Corpus.bytes(name))).verdict.blockers
        let whole = try UndoEngine.rowsOnly.examine([Corpus.path(name)]).verdict.blockers
        #expect(blockers.map(\.gtid) == whole.map(\.gtid) && !whole.isEmpty)
        for (blocker, original) in zip(blockers, whole) {
            let file = try folder.bytes(String(try #require(blocker.file.split(separator: "/").last)))
            #expect(try file[Int(blocker.position)...].prefix(19) == Corpus.bytes(name)[Int(original.position)...].prefix(19))
        }
    }
}
