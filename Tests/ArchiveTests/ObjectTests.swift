import LogFormat
import LogStore
import ObjectStore
import TestSupport
import Testing

@testable import Archive

@Suite struct ObjectTests {
    /// One closed segment of 13 MB, with small entries, full batches, and an entry that is larger than a range.
    private static let large = Result {
        var log = try SampleHistory()
        for rowBytes in [100, 1 << 20, 100, 100, 1 << 20, 600_000, 600_000, 3 << 20] + repeatElement(1 << 20, count: 6) {
            try log.transaction(rowBytes: rowBytes)
        }
        try log.roll()
        return log
    }

    @Test(.enabled(if: runsAllTests), arguments: [false, true]) func `a segment comes back with its bytes, its end and its index`(
        isEncrypted: Bool
    ) throws {
        let (sample, log) = (try SampleArchive(isEncrypted: isEncrypted), try Self.large.get())
        let name = try sample.write(log)[0]
        #expect(name.seconds == SampleHistory.firstTime + 1...SampleHistory.firstTime + log.number && name.isEncrypted == isEncrypted)
        #expect(try sample.archive.check(name, against: log.contents(0)) == UInt64(sample.store[name.key]?.count ?? 0))
        let opened = try sample.archive.open(name)
        #expect(opened.end == log.starts[1] && opened.segment.startState == log.starts[0])
        #expect(opened.trailer.index?.marks.first?.gtids == log.state.executed)
        // Release 0.5.0 can use only this form.
        #expect(opened.trailer.index?.encoded().starts(with: "KBT1".utf8) == true)
        #expect(try areEqual(opened.file.allBytes(), log.files[0]))
        var random = SeededGenerator(seed: 1)
        for _ in 0..<20 {
            let offset = random.below(log.files[0].count)
            #expect(try areEqual(opened.file.bytes(at: UInt64(offset), count: 70_000), Array(log.files[0][offset...].prefix(70_000))))
        }
    }

    @Test(arguments: [false, true]) func `a trailer needs one small request, and one more for the key`(isEncrypted: Bool) throws {
        let sample = try SampleArchive(isEncrypted: isEncrypted)
        let name = try sample.write(Self.large.get())[0]
        let reads = try sample.store.reads { _ = try sample.archive.trailer(of: name) }
        #expect(reads.count == (isEncrypted ? 2 : 1) && reads.allSatisfy { $0.byteCount <= 2 * AgeCipher.sealedChunkBytes })
    }

    @Test(.enabled(if: runsAllTests))
    func `a reader that checks each entry before it reads it gets few bytes twice, and the file stays two ranges ahead`() throws {
        let (sample, log) = (try SampleArchive(), try Self.large.get())
        var reader = SegmentReader(segment: try sample.archive.open(sample.write(log)[0]).segment)
        let reads = try sample.store.reads {
            while let header = try reader.nextEntry(through: .max) {
                guard header.kind == .events else { continue }
                while try reader.verifyPayload() > 0 {}
                while reader.payloadRemaining > 0 { try reader.withPayload { $0.byteCount } }
                if header.index == 6 { #expect(sample.store.with { $0.reads.count } == 3) }
            }
        }
        #expect(reader.header?.index == log.starts[1].index && reads.allSatisfy { $0.byteCount <= 2 << 20 })
        // The large entry is read twice.
        #expect(reads.map(\.byteCount).reduce(0, +) < log.files[0].count + (6 << 20))
    }

    @Test func `a segment without transactions has no times, and an aborted transaction is marked`() throws {
        var log = try SampleHistory()
        try log.roll()
        try log.abortedTransaction()
        try log.roll()
        let sample = try SampleArchive()
        let names = try sample.write(log)
        #expect(names[0].seconds == nil)
        #expect(try names.map { try sample.archive.open($0).segment.abortedRunIndex } == [0, 3])
    }

    @Test(.enabled(if: runsAllTests), arguments: [false, true]) func `every changed byte and every cut is noticed`(isEncrypted: Bool) throws
    {
        let (sample, log) = (try SampleArchive(isEncrypted: isEncrypted), try SampleHistory(segments: 1))
        let name = try sample.write(log)[0]
        let (object, trailer) = (try #require(sample.store[name.key]), try sample.archive.trailer(of: name))
        var harmless = 0
        for offset in object.indices {
            var changed = object
            changed[offset] ^= 1 << UInt8(offset % 8)
            for bytes in [changed, Array(object[..<offset]), Array(object[(offset + 1)...]), Array(object[...offset] + object[offset...])] {
                sample.store[name.key] = bytes
                if let error = problem({ try sample.archive.check(name, against: log.contents(0)) }) {
                    #expect(error.isDamage && error.description.contains(name.key))
                } else {
                    // zstd ignores a few bits of a frame.
                    let opened = try sample.archive.open(name)
                    #expect(
                        try opened.file.allBytes() == log.files[0] && opened.end == log.starts[1] && opened.trailer.index == trailer.index)
                    harmless += 1
                }
            }
        }
        #expect(harmless <= (isEncrypted ? 0 : 8))
    }

    @Test(.enabled(if: runsAllTests), arguments: [false, true]) func `frames or chunks that change places are noticed`(isEncrypted: Bool)
        throws
    {
        let (sample, log) = (try SampleArchive(isEncrypted: isEncrypted), try Self.large.get())
        let name = try sample.write(log)[0]
        let frames = try sample.archive.openFile(name).file.table.frames.suffix(2).map(\.stored)
        let header = try isEncrypted ? AgeHeader(opening: #require(sample.store[name.key]), with: sample.archive.keys).bytes.count : 0
        let (start, count) =
            isEncrypted ? (header + AgeCipher.sealedChunkBytes, AgeCipher.sealedChunkBytes) : (Int(frames[0].lowerBound), frames[0].count)
        var object = try #require(sample.store[name.key])
        object.replaceSubrange(
            start..<start + 2 * count, with: Array(object[start + count..<start + 2 * count] + object[start..<start + count]))
        sample.store[name.key] = object
        #expect(failure { try sample.archive.openFile(name).file.allBytes() } == .damaged)
    }

    @Test func `an object under the name of another segment, or of another history, is refused`() throws {
        let (sample, log) = (try SampleArchive(), try SampleHistory(segments: 2))
        var other = try SampleHistory()
        try other.add(segments: 1, rowBytes: 200)
        let names = try sample.write(log)
        #expect(failure { try sample.archive.check(names[0], against: other.contents(0)) } == .damaged)
        sample.store[names[0].key] = sample.store[names[1].key]
        #expect(failure { try sample.archive.trailer(of: names[0]) } == .damaged)
    }

    @Test func `a damaged file of the node is never stored`() throws {
        let (sample, log) = (try SampleArchive(), try SampleHistory(segments: 1))
        let writer = ObjectWriter(sample.archive, timeline: SampleArchive.id)
        let name = try sample.write(log)[0]
        var index = try #require(try sample.archive.trailer(of: name).index)
        try sample.archive.delete(name)
        var bytes = log.files[0]
        bytes[bytes.count - 50] ^= 1
        var other = try SampleHistory()
        try other.transaction(time: 5)
        for segment in [try log.segment(0, bytes: bytes), try other.segment(0), try log.segment(0, bytes: log.files[0].dropLast())] {
            for known in [nil, index] {
                #expect(failure { try writer.writeSegment(segment, contents: log.contents(0), index: known) } == .local)
            }
        }
        let error = problem { try writer.writePiece(of: log.segment(0, bytes: bytes), from: 0, after: nil, through: 2) }
        #expect(error?.localError?.code == .corruption && error?.localError?.index == 2)
        index.marks[0].times = 5...6
        #expect(failure { try writer.writeSegment(log.segment(0), contents: log.contents(0), index: index) } == .local)
        #expect(sample.store.with { Array($0.objects.keys) } == [SampleArchive.id.fileKey])
    }

    @Test(.enabled(if: runsAllTests))
    func `an upload and a check end when they are told to`() throws {
        let (sample, log) = (try SampleArchive(), try Self.large.get())
        let name = try sample.write(log)[0]
        #expect(failure { try sample.archive.check(name, against: log.contents(0)) { true } } == .cancelled)
        let index = try sample.archive.trailer(of: name).index
        try sample.archive.delete(name)
        var questions = 0
        let writer = ObjectWriter(sample.archive, timeline: SampleArchive.id) {
            questions += 1
            return questions == 3
        }
        #expect(failure { try writer.writeSegment(log.segment(0), contents: log.contents(0), index: index) } == .cancelled)
        #expect(sample.store[name.key] == nil)
    }

    @Test(.enabled(if: runsAllTests))
    func `errors of a file keep their cause, and a read can be repeated`() throws {
        let (sample, log) = (try SampleArchive(isEncrypted: true), try Self.large.get())
        let name = try sample.write(log)[0]
        let file = try sample.archive.openFile(name).file
        let causes: [StoreError.Code: ArchiveError.Code] = [
            .unreachable: .temporary, .denied: .refused, .archivedClass: .missing, .notFound: .missing, .cancelled: .cancelled,
        ]
        for (code, cause) in causes {
            sample.store.with { $0.failure = StoreError(code, "no") }
            #expect(failure { try file.bytes(at: 5 << 20, count: 10) } == cause)
        }
        sample.store.with { $0.failure = nil }
        #expect(try file.bytes(at: 5 << 20, count: 10) == Array(log.files[0][(5 << 20)...].prefix(10)))
        try sample.write(log)
        #expect(failure { try file.bytes(at: 9 << 20, count: 10) } == .changed)
        for keys in [ArchiveKeys.none, try .random()] {
            #expect(failure { try ArchiveStore(store: sample.store, keys: keys).open(name) } == .noKey)
        }
        try ArchiveStore(store: sample.store, keys: .random().keeping(sample.archive.keys)).check(name, against: log.contents(0))
    }

    @Test func `a trailer with a later field or another kind of index is read`() throws {
        let log = try SampleHistory(segments: 1)
        var fields = TaggedFieldWriter()
        for (tag, value) in [(9, [1, 2]), (1, log.starts[1].encoded()), (2, [3])] as [(UInt16, [UInt8])] { fields.field(tag, value) }
        let bytes = fields.bytes
        let trailer = try SegmentTrailer(fields: bytes.span.bytes)
        #expect(trailer.contents.end == log.starts[1] && trailer.index == nil)
    }

    @Test(.enabled(if: runsAllTests), .enabled(if: hasStockTools, "needs age and zstd"))
    func `stock tools read a segment and pieces in a folder`() throws {
        let (folder, log) = (try TemporaryFolder(), try Self.large.get())
        try shell("age-keygen -o key; mkdir archive", in: folder)
        let store = try StoreURL(parsing: "file://" + folder.path("archive")).open(StoreOptions())
        for keys in [ArchiveKeys.none, try ArchiveKeys(keyFile: folder.bytes("key"))] {
            let archive = ArchiveStore(store: store, keys: keys)
            let writer = ObjectWriter(archive, timeline: SampleArchive.id)
            try archive.check(writer.writeSegment(log.segment(0), contents: log.contents(0)), against: log.contents(0))
            let first = try #require(try writer.writePiece(of: log.segment(0), from: 0, after: nil, through: 3))
            _ = try writer.writePiece(of: log.segment(0), from: first.name.bytes.upperBound, after: first.end, through: .max)
        }
        _ = try folder.write(log.files[0], "segment")
        try shell(
            """
            for kind in segments tail; do
                cat archive/*/$kind/*.zst | zstd -dc | cmp - segment
                for object in archive/*/$kind/*.age; do age -d -i key $object; done | zstd -dc | cmp - segment
            done
            """, in: folder)
    }
}
