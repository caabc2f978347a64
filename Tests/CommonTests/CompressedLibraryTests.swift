import Foundation
import KingbusBinlog
import TestSupport
import Testing

/// ``RowChangeReader`` with files of gzip and zstd.
@Suite struct CompressedLibraryTests {
    private static let formats: [CompressionFormat] = [.gzip, .zstd]
    private let folder: TemporaryFolder

    init() throws { folder = try TemporaryFolder() }

    private func compressed(_ path: String, _ format: CompressionFormat) throws -> String {
        let url = URL(filePath: path)
        return try folder.write(DecompressorTests.compressed(Array(Data(contentsOf: url)), format), "\(url.lastPathComponent).\(format)")
    }

    private func expectSame(_ paths: [String], as plain: [String], sourceLocation: SourceLocation = #_sourceLocation) {
        let (found, expected) = (LibraryTests.read(paths), LibraryTests.read(plain))
        #expect(found.changes == expected.changes, sourceLocation: sourceLocation)
        let errors = [found, expected].map { $0.errors.map { "\($0.code) \($0.offset) \($0.reason)" } }
        #expect(errors[0] == errors[1], sourceLocation: sourceLocation)
    }

    /// A binlog with one XA transaction for each number. Each group is prepared, and then committed in the opposite order.
    private static func xaBinlog(groups: [Range<Int>], valueBytes: Int) -> [UInt8] {
        let envelope = EventEnvelope.sample
        var bytes = BinlogMagic.plain + envelope.format("9.7.4", checksum: ChecksumAlgorithm.crc32)
        func xid(_ number: Int) -> String { "X'\(100_000 + number)',X'',1" }
        for group in groups {
            for number in group {
                var body: [UInt8] = [1, 0, 0, 0, 0, 0, 1, 0, 2, 0, 1, 1, 0]
                body.append(littleEndian: UInt32(valueBytes))
                bytes += envelope.gtid(UInt64(2 * number + 1)) + envelope.query("XA START \(xid(number))")
                bytes += envelope.table(1, "d", "t\(number)", types: [ColumnType.longBlob.rawValue], metadata: [4])
                bytes += envelope.event(.writeRows, body + [UInt8](repeating: UInt8(number % 251), count: valueBytes))
                bytes += envelope.query("XA END \(xid(number))") + envelope.event(.xaPrepare, [UInt8](repeating: 0, count: 13))
            }
            for number in group.reversed() { bytes += envelope.gtid(UInt64(2 * number + 2)) + envelope.query("XA COMMIT \(xid(number))") }
        }
        return bytes
    }

    @Test(arguments: [LibraryTests.mysql, LibraryTests.mariaDB, "changes-mariadb-10.11.000003"], formats)
    func `a compressed file has the rows and errors of the plain one`(name: String, format: CompressionFormat) throws {
        expectSame([try compressed(Corpus.path(name), format)], as: [Corpus.path(name)])
    }

    @Test(.enabled(if: runsAllTests), arguments: [LibraryTests.mysql, LibraryTests.mariaDB], [1, 2, 3])
    func `transactions continue in later files, of which some are compressed`(name: String, distance: Int) throws {
        let files = try folder.relayLogs(of: Corpus.bytes(name))
        let mixed = try files.enumerated().map { $0 % distance == 0 ? try compressed($1, Self.formats[$0 / distance % 2]) : $1 }
        expectSame(mixed, as: files)
    }

    @Test(arguments: Corpus.dividedRelayLogs + [Corpus.resentRelayLogs], formats)
    func `a replica's relay logs may be compressed`(name: String, format: CompressionFormat) throws {
        expectSame(try Corpus.relayLogs(name).map { try compressed($0, format) }, as: Corpus.relayLogs(name))
    }

    @Test(.enabled(if: runsAllTests), arguments: formats)
    func `a binlog that was cut off before it was compressed is incomplete`(format: CompressionFormat) throws {
        let (bytes, next) = (try Corpus.bytes(LibraryTests.mysql), Corpus.path(LibraryTests.mariaDB))
        for place in stride(from: 10, to: bytes.count, by: 97) {
            let plain = try folder.write(Array(bytes[..<place]))
            expectSame([try compressed(plain, format), next], as: [plain, next])
        }
    }

    @Test(.enabled(if: runsAllTests), arguments: formats)
    func `a compressed file that is cut off or damaged gives its first rows, and an error`(format: CompressionFormat) throws {
        let plain = Self.xaBinlog(groups: (0..<20).map { $0..<$0 + 1 }, valueBytes: 30_000)
        let whole = LibraryTests.read([try folder.write(plain)]).changes
        let bytes = DecompressorTests.compressed(plain, format)
        for place in Array(stride(from: 4, to: bytes.count, by: 131)) + [bytes.count - 1] {
            let cut = LibraryTests.read([try folder.write(Array(bytes[..<place]))])
            #expect(cut.errors.map(\.code) == [.damaged] && whole.starts(with: cut.changes), "\(place)")
            var damaged = bytes
            damaged[place] ^= 0x10
            let changed = LibraryTests.read([try folder.write(damaged)])
            #expect(changed.errors.isEmpty ? changed.changes == whole : whole.starts(with: changed.changes), "\(place)")
        }
    }

    /// The file has 100 MB. If it were decompressed again for each commit, that would be 250 GB.
    @Test(.enabled(if: runsAllTests), .timeLimit(.minutes(computingMinutes)), arguments: formats)
    func `many XA transactions are committed in another order than they were prepared`(format: CompressionFormat) throws {
        let groups = [0..<4000, 4000..<5000]
        let reader = RowChangeReader(paths: [
            try folder.write(DecompressorTests.compressed(Self.xaBinlog(groups: groups, valueBytes: 20_000), format))
        ])
        for number in groups.flatMap({ $0.reversed() }) {
            let change = try #require(try reader.next())
            let value: [UInt8] = if case .bytes(let bytes) = change.after[0] { bytes } else { [] }
            try #require(change.table == "t\(number)" && value.count == 20_000 && value.last == UInt8(number % 251))
        }
        #expect(try reader.next() == nil)
    }
}
