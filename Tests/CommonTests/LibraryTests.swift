import Common
import Foundation
import KingbusBinlog
import TestSupport
import Testing

/// One line for each order that a binlog file inserts or deletes.
func orders(in path: String) throws -> [String] {
    var lines: [String] = []
    let reader = RowChangeReader(paths: [path])
    while let change = try reader.next() {
        guard change.database == "shop", change.table == "orders", change.kind != .update else { continue }
        let row = change.kind == .insert ? change.after : change.before
        var line = "\(change.gtid ?? "no GTID") \(change.kind)"
        if case .integer(let id) = row[0] { line += " \(id)" }
        if case .text(let item) = row[1] { line += " \(item)" }
        lines.append(line)
    }
    return lines
}

/// ``RowChangeReader``, and the example of docs/reference/library.md, which is the function above.
@Suite struct LibraryTests {
    static let (mysql, mariaDB) = ("changes-mysql-9.7.4.000002", "changes-mariadb-10.11.000002")

    /// All changes. After an error, the reading continues.
    static func read(_ paths: [String]) -> (changes: [RowChange], errors: [RowChangeError]) {
        let reader = RowChangeReader(paths: paths)
        var result: (changes: [RowChange], errors: [RowChangeError]) = ([], [])
        while true {
            do throws(RowChangeError) {
                guard let change = try reader.next() else { return result }
                result.changes.append(change)
            } catch { result.errors.append(error) }
        }
    }

    @Test(arguments: [(mysql, "86c4806c-00f2-11f2-8150-02fc00000001:"), (mariaDB, "0-21641-")])
    func `the example lists committed rows, also compressed ones, in the order of their commits`(name: String, server: String) throws {
        let lines = [
            "4 insert 1 Tee für zwei", "4 insert 18446744073709551615", "5 insert 2 packed", "8 delete 2", "12 insert 5 early",
            "13 insert 4 late", "14 insert 6 one phase", "15 insert 7 kept",
        ]
        #expect(try orders(in: Corpus.path(name)) == lines.map { server + $0 })
    }

    @Test func `the page shows the same code`() throws {
        let source = URL(filePath: #filePath)
        let page = source.deletingLastPathComponent().appending(path: "../../docs/reference/library.md")
        let blocks = try String(contentsOf: page, encoding: .utf8).components(separatedBy: "```")
        let example = try #require(blocks.first { $0.hasPrefix("swift\n///") }).dropFirst("swift\n".count)
        #expect(try String(contentsOf: source, encoding: .utf8).contains(example))
    }

    @Test func `values have types, and missing ones are not NULL`() throws {
        let changes = Self.read([Corpus.path(Self.mysql)]).changes
        try #require(changes.count == 10)
        func document(_ number: Int) -> RowChange.Value { .json(#"{"a": \#(number), "pad": "\#(String(repeating: "p", count: 40))"}"#) }
        let first: [RowChange.Value] = [
            .integer(1), .text("Tee für zwei"), .decimal("4.50"), .text("new"), .temporal("2026-01-02 03:04:05.678"), document(1),
            .bytes([0x61, 0, 0]), .double(0.25),
        ]
        #expect(changes[0].after == first && changes[0].before.isEmpty)
        #expect(changes[0].columnNames == ["id", "item", "price", "state", "at", "doc", "code", "weight"])
        #expect(changes[0].commitMicroseconds / 60_000_000 == 1_798_265_206 / 60)
        #expect(changes[1].after == [.integer(Int128(UInt64.max))] + Array(repeating: .null, count: 7))
        #expect(changes[3].kind == .update && changes[3].before == first && changes[3].after[5] == document(2))
        #expect(changes[4].before == [.integer(1)] + Array(repeating: .absent, count: 7))
        #expect(changes[4].after[5] == .jsonChanges(#"{"changes":[{"op":"replace","path":"$.a","value":3}]}"#))
    }

    @Test func `a transaction whose rows are not known is an error, and the reading can continue`() {
        let (changes, errors) = Self.read([Corpus.path("changes-mariadb-10.11.000003")])
        #expect(errors.map(\.code) == [.unknownRows, .unknownRows])
        #expect(errors.first?.reason.contains("a ROLLBACK") == true && errors.last?.reason.hasSuffix("insert into n values(4)") == true)
        #expect(changes.map(\.table) == ["plain", "n"])
    }

    @Test func `signs and character sets are not guessed`() {
        let number = Self.read([Corpus.path("changes-mariadb-10.11.000003")]).changes.last
        #expect(number?.after == [.integerOfUnknownSign(ifSigned: -1, ifUnsigned: 4_294_967_295)] && number?.columnNames == nil)
        let text = Self.read(Corpus.relayLogs("relay-mariadb-10.11")).changes.first
        #expect(text?.after == [.integer(1), .bytes(Array(repeating: UInt8(ascii: "a"), count: 200))])
    }

    @Test(arguments: [mysql, mariaDB])
    func `a damaged or truncated file gives only whole transactions, and an error`(name: String) throws {
        let bytes = try Corpus.bytes(name)
        let whole = Self.read([Corpus.path(name)]).changes
        var starts: Set<Int> = []
        var offset = BinlogMagic.byteCount
        for event in try Corpus.events(name) {
            let type = try EventHeader(decoding: event.span.bytes).type
            if [.gtid, .mariaDBGTID, .rotate, .previousGTIDs, .gtidList, .binlogCheckpoint].contains(type) { starts.insert(offset) }
            offset += event.count
        }
        let folder = try TemporaryFolder()
        for place in stride(from: 300, to: bytes.count, by: 101) {
            var damaged = bytes
            damaged[place] ^= 0x10
            let cut = Self.read([try folder.write(Array(bytes[..<place]))])
            let changed = Self.read([try folder.write(damaged)])
            #expect(cut.errors.map(\.code) == (starts.contains(place) ? [] : [.incomplete]))
            #expect(changed.errors.count == 1)
            for changes in [cut.changes, changed.changes] {
                #expect(
                    whole.starts(with: changes) && whole.dropFirst(changes.count).first?.gtid != changes.last?.gtid ?? ""
                        || changes == whole)
            }
        }
    }

    @Test(.enabled(if: runsAllTests), arguments: [mysql, mariaDB])
    func `transactions continue in later files`(name: String) throws {
        let folder = try TemporaryFolder()
        let files = try folder.relayLogs(of: Corpus.bytes(name))
        let (changes, errors) = Self.read(files)
        #expect(changes == Self.read([Corpus.path(name)]).changes && errors.isEmpty)
        // A missing file is noticed if it has rows.
        for index in files.indices {
            let partial = Self.read(files.filter { $0 != files[index] })
            #expect(partial.changes == changes || !partial.errors.isEmpty, "\(index)")
        }
    }

    @Test func `GTIDs show a missing file under any name, and the reading can continue`() throws {
        let folder = try TemporaryFolder()
        let files = try zip(1...3, ["a", "b", "c"]).map { try folder.write(Corpus.bytes("mysql-5.7-form-gtid.00000\($0)"), $1) }
        let (whole, partial) = (Self.read(files), Self.read([files[0], files[2]]))
        let gaps = partial.errors.filter { $0.code == .incomplete }
        #expect(gaps.map(\.path) == [files[2]] && gaps.first?.reason.contains("02fc00000001:8-9)") == true, "\(gaps)")
        #expect(partial.changes == Self.read([files[0]]).changes + Self.read([files[2]]).changes)
        #expect(!whole.errors.contains { $0.code == .incomplete })
        // Neither another server's file nor an earlier one continues the log.
        for other in [Corpus.path(Self.mysql), files[0]] {
            #expect(!Self.read([files[1], other]).errors.contains { $0.code == .incomplete })
        }
    }

    @Test func `the files of a clone, and of a copy that begins at a GTID, need not list all earlier transactions`() throws {
        let (folder, envelope) = (try TemporaryFolder(), EventEnvelope.sample)
        func file(after numbers: String, with number: UInt64) throws -> String {
            var bytes = BinlogMagic.plain + envelope.format("9.7.4", checksum: ChecksumAlgorithm.crc32)
            bytes += envelope.event(.previousGTIDs, try GTIDSet(parsing: "\(SourceID.sample):\(numbers)").encoded())
            return try folder.write(bytes + envelope.gtid(number) + envelope.query("BEGIN") + envelope.commit, "\(numbers)+\(number)")
        }
        let (clone, copy) = (try file(after: "11-20", with: 21), try file(after: "1-9", with: 21))
        #expect(Self.read([clone, try file(after: "11-22", with: 23)]).errors.map(\.code) == [.incomplete])
        #expect(Self.read([clone, try file(after: "11-21", with: 22)]).errors == [])
        #expect(Self.read([copy, try file(after: "1-21", with: 22)]).errors == [])
    }

    @Test func `without GTIDs of MySQL, the names of one server's files show a missing one`() throws {
        let folder = try TemporaryFolder()
        func codes(_ name: String, _ next: String) throws -> [RowChangeError.Code] {
            Self.read([try folder.write(Corpus.bytes(Self.mariaDB), "log.000002"), try folder.write(Corpus.bytes(name), next)])
                .errors.map(\.code)
        }
        #expect(try codes(Self.mariaDB, "log.000004") == [.incomplete])
        for next in ["log.000003", "log.000001", "other.000004"] { #expect(try codes(Self.mariaDB, next) == [], "\(next)") }
        #expect(try codes(Self.mysql, "log.000004") == [])
    }

    @Test(arguments: Corpus.dividedRelayLogs + [Corpus.resentRelayLogs])
    func `each row of a replica's relay logs is returned once`(name: String) {
        let files = Corpus.relayLogs(name)
        let (changes, errors) = Self.read(files)
        #expect(changes.count == 14 && Set(changes.map(\.after[0])).count == 14 && errors.isEmpty)
        #expect(Self.read([files[0]]).errors.map(\.code) == [.incomplete])
    }

    @Test func `a transaction and its events may be larger than the reader's buffer`() throws {
        let (inner, outer) = (EventEnvelope(serverID: 1, checksum: .none), EventEnvelope.sample)
        let values = [200_000, 3, 100_000].map { [UInt8](repeating: UInt8($0 % 251), count: $0) }
        var events = inner.query("BEGIN") + inner.table(1, "d", "t", types: [ColumnType.longBlob.rawValue], metadata: [4])
        for value in values {
            var body: [UInt8] = [1, 0, 0, 0, 0, 0, 0, 0, 2, 0, 1, 1, 0]
            body.append(littleEndian: UInt32(value.count))
            events += inner.event(.writeRows, body + value)
        }
        events += inner.commit
        // The fields: no compression, and the size of the events.
        var fields: [UInt8] = [2, 3, 0xfc, 255, 0, 1, 4]
        fields.append(lengthEncoded: UInt64(events.count))
        let head = BinlogMagic.plain + outer.format("9.7.4", checksum: ChecksumAlgorithm.crc32) + outer.gtid(1)
        let folder = try TemporaryFolder()
        let file = head + outer.event(.transactionPayload, fields + [0] + events)
        for bytes in [file, DecompressorTests.compressed(file, .gzip), DecompressorTests.compressed(file, .zstd)] {
            let (changes, errors) = Self.read([try folder.write(bytes)])
            #expect(errors == [])
            #expect(changes.map(\.after) == values.map { [.bytes($0)] })
        }
    }

    @Test func `files that cannot be read end the reading`() throws {
        let folder = try TemporaryFolder()
        let segments = Corpus.path("data-0.1.0/segments")
        let segment = try #require(FileManager.default.contentsOfDirectory(atPath: segments).sorted().first)
        let cases: [(String, RowChangeError.Code)] = [
            (folder.path("none"), .unreadable), (segments, .unreadable), (try folder.write([], "empty"), .damaged),
            (try folder.write([0x1f, 0x8b, 8, 0], "gzip"), .damaged), (try folder.write([0xfd, 0x37, 0x7a, 0x58], "xz"), .unsupported),
            (Corpus.path("mariadb-10.11.19-encrypted.000001"), .unsupported),
            ("\(segments)/\(segment)", .unsupported),
        ]
        for (path, code) in cases {
            let (changes, errors) = Self.read([path, Corpus.path(Self.mysql)])
            #expect(errors.map(\.code) == [code] && errors.first?.path == path && changes.isEmpty)
        }
    }
}
