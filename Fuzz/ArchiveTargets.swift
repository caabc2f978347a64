import LogStore

@testable import Archive
@testable import Common
@testable import LogFormat

/// Names of objects, timeline.json and key files. What was read must come back from what is written of it.
///
/// Input: what it is, in one byte, then its text.
enum ArchiveTextTarget: Target {
    private static let id = TimelineID(beganAt: 1_798_234_200, random: 7)

    static func run(_ input: UnsafeRawBufferPointer) -> Depth {
        let bytes = Array(input.dropping(1))
        let text = String(decoding: bytes, as: UTF8.self)
        switch (input.first ?? 0) % 3 {
        case 0:
            guard let key = SegmentName(key: text)?.key ?? PieceName(key: text)?.key else {
                return TimelineID(String(text.prefix { $0 != "/" })) == nil ? .refused : .pastHeader
            }
            precondition(key.utf8.elementsEqual(bytes))
        case 1:
            guard let timeline = try? Timeline(id: id, json: bytes) else { return .refused }
            precondition((try? Timeline(id: id, json: timeline.json)) == timeline)
        default:
            guard let keys = try? ArchiveKeys(keyFile: bytes) else { return .refused }
            precondition((try? ArchiveKeys(keyFile: keys.keyFile.revealed)) == keys)
        }
        return .answered
    }

    static func seeds() throws -> [[UInt8]] {
        let chain = ShortChain(Chain(low: 0x1234_5678_9abc_def0, high: 0))
        let keys = [
            SegmentName(timeline: id, firstIndex: 1, seconds: nil, chain: chain, isEncrypted: false).key,
            SegmentName(timeline: id, firstIndex: 4711, seconds: 1_709_251_199...4_107_542_400, chain: chain, isEncrypted: true).key,
            PieceName(timeline: id, firstIndex: .max - 1, bytes: 900 ..< .max, chain: chain, isEncrypted: false).key,
        ]
        let ancestors = [Timeline.Start(id: TimelineID(beganAt: 5, random: 6), firstIndex: 1)]
        let timeline = Timeline(id: id, clusterID: SourceID(high: 1, low: 2), firstIndex: 9, ancestors: ancestors)
        return keys.map { [0] + $0.utf8 } + [[1] + timeline.json, [2] + "# created\n".utf8 + AgeTarget.keyFile]
    }
}

/// The end of an object: its seek table, its trailer, and the trailer's fields without the compression, whose checksum would stop most inputs.
///
/// Input: what it is, in one byte, then its bytes.
enum TrailerTarget: Target {
    static func run(_ input: UnsafeRawBufferPointer) -> Depth {
        let rest = input.dropping(1)
        do throws(CodecError) {
            switch (input.first ?? 0) % 3 {
            case 0: return try readTable(rest.bytes)
            case 1: check(try SegmentTrailer(decoding: rest.bytes))
            default: check(try SegmentTrailer(fields: rest.bytes))
            }
            return .answered
        } catch {
            return error.offset > 0 ? .pastHeader : .refused
        }
    }

    /// - Parameter bytes: the table's offset in 8 bytes, then the table.
    private static func readTable(_ bytes: RawSpan) throws(CodecError) -> Depth {
        var reader = ByteReader(bytes)
        let offset = try reader.uint64()
        let encoded = reader.rest()
        _ = try SeekTable.byteCount(endingWith: encoded)
        guard let table = try? SeekTable(decoding: encoded, at: offset) else { return .pastHeader }
        precondition(table.encoded() == encoded.array)
        for (number, frame) in table.frames.enumerated() { precondition(table.frameNumber(holding: frame.content.lowerBound) == number) }
        return .answered
    }

    private static func check(_ trailer: SegmentTrailer) {
        let bytes = trailer.encoded()
        precondition((try? SegmentTrailer(decoding: bytes.span.bytes))?.contents.ends(with: trailer.contents.end) == true)
    }

    static func seeds() throws -> [[UInt8]] {
        var state = LogState(
            clusterID: SourceID(high: 1, low: 2), serverID: 7, serverUUID: SourceID(high: 3, low: 4),
            membership: Membership(members: [
                Member(name: "n1", incarnation: 5, role: .voter, peerAddress: "a:1", mysqlAddress: "a:2", adminAddress: "a:3")
            ]), settings: ClusterSettings(segmentSize: 1 << 20))
        let payload = state.encoded()
        var encoder = EntryEncoder(chain: state.chain)
        let entry = encoder.entry(.segment, term: 1, index: 1, epoch: 0, file: [], position: 0, commitIndex: 0, payload: .bytes(payload))
        state = try LogState(beginningWith: entry.header, payload: payload.span.bytes)
        state.executed = try GTIDSet(parsing: "3e11fa47-71ca-11e1-9e33-c80aa9429562:1-5:tag:7")
        let end = SegmentIndex.Place(
            index: 2, offset: state.segment.byteCount, chain: state.chain, file: [], position: 0, formatDescription: [])
        let index = SegmentIndex(firstIndex: 1, marks: [], end: end, parts: [])
        var fields = TaggedFieldWriter()
        fields.field(1, state.encoded())
        fields.field(2, index.encoded())
        var table = SeekTable()
        for _ in 0..<2 { table.addFrame(storedBytes: 100, contentBytes: 1000, checksum: 5) }
        table.addTrailer(storedBytes: 50)
        let trailer = SegmentTrailer(contents: ClosedSegment(before: state), index: index)
        return [[0, 250, 0, 0, 0, 0, 0, 0, 0] + table.encoded(), [1] + trailer.encoded(), [2] + fields.bytes]
    }
}

/// The header of age, and the chunks after it.
///
/// Input: a file.
enum AgeTarget: Target {
    static let keyFile = Bech32.encode(repeatElement(1, count: X25519.byteCount), prefix: "age-secret-key-")
    private static let keys = Result { try ArchiveKeys(keyFile: keyFile) }

    static func run(_ input: UnsafeRawBufferPointer) -> Depth {
        guard let keys = try? keys.get() else { preconditionFailure("the key is refused") }
        do throws(AgeHeader.Failure) {
            let header = try AgeHeader(opening: input, with: keys)
            var chunks = Array(input.dropping(header.bytes.count))
            guard let count = AgeCipher.textByteCount(ofSealed: UInt64(chunks.count)), header.cipher.open(&chunks, first: 0, last: 0) else {
                return .pastHeader
            }
            // Only the seed's text is authentic.
            precondition(count == 3 && chunks == [1, 2, 3])
            return .answered
        } catch {
            return error == .noKey ? .pastHeader : .refused
        }
    }

    static func seeds() throws -> [[UInt8]] {
        var file: [UInt8] = []
        var encryptor = AgeEncryptor(for: try keys.get().keys[0], into: &file)
        ([1, 2, 3] as [UInt8]).withUnsafeBytes { encryptor.append($0, into: &file) }
        encryptor.finish(into: &file)
        let firstLine = file.prefix { $0 != UInt8(ascii: "\n") }
        let other = "\n-> other a b\n\(String(repeating: "A", count: 64))\nAA"
        var withOther = file
        withOther.insert(contentsOf: other.utf8, at: firstLine.count)
        return [file, withOther]
    }
}
