import Common
import LogFormat
import Testing

@testable import Archive

@Suite struct NameTests {
    private static let timeline = "20261225T213000Z-3fa9c1d2"
    private static let segment = "\(timeline)/segments/00000000000000004711-20240229T235959Z-20240301T000000Z-0807060504030201.binlog.zst"
    private static let piece = "\(timeline)/tail/00000000000000004711-00000000000000000000-00000000000000000900-0807060504030201.zst.age"
    private let chain = ShortChain(Chain(low: 0x0102_0304_0506_0708, high: 9))
    private let id = TimelineID(beganAt: 1_798_234_200, random: 0x3fa9_c1d2)

    @Test func `names have the documented form`() {
        let segment = SegmentName(timeline: id, firstIndex: 4711, seconds: 1_709_251_199...1_709_251_200, chain: chain, isEncrypted: false)
        #expect(segment.key == Self.segment && SegmentName(key: Self.segment) == segment)
        let piece = PieceName(timeline: id, firstIndex: 4711, bytes: 0..<900, chain: chain, isEncrypted: true)
        #expect(piece.key == Self.piece && PieceName(key: Self.piece) == piece)
        #expect(SegmentName(key: Self.piece) == nil && PieceName(key: Self.segment) == nil)
    }

    @Test(arguments: [nil, 0...0, 951_782_400...4_107_542_400, 0...UInt64.max] as [ClosedRange<UInt64>?])
    func `any times give a name that is read again`(seconds: ClosedRange<UInt64>?) {
        let name = SegmentName(timeline: id, firstIndex: 1, seconds: seconds, chain: chain, isEncrypted: true)
        #expect(SegmentName(key: name.key) == name)
        #expect(name.key.contains("00000000T000000Z-00000000T000000Z") == (seconds == nil))
    }

    @Test(arguments: [
        ("0229T", "0230T"), ("20240229", "20230229"), ("T235959Z", "T235960Z"), ("20240301", "20240101"),
        ("20240229T235959Z", "00000000T000000Z"),
        ("3fa9", "3FA9"), ("/00000000000000004711", "/4711"), ("/0000", "/+000"), ("00000000000000004711", "00000000000000000000"),
        ("00000000000000004711", "99999999999999999999"), ("00000000000000004711", "18446744073709551615"), (".zst", ".zst.tmp"),
        (".zst", ".zst (1)"), ("segments/", "segments//"), ("segments", "tail"), ("-0807", "-807"),
    ])
    func `a name that is not exactly ours is refused`(old: String, new: String) {
        #expect(Self.segment.contains(old) && SegmentName(key: Self.segment.replacing(old, with: new)) == nil)
    }

    @Test func `an empty piece is refused`() { #expect(PieceName(key: Self.piece.replacing("0900", with: "0000")) == nil) }

    @Test func `the description of a timeline is read again, also with new fields`() throws {
        let ancestor = Timeline.Start(id: TimelineID(beganAt: 5, random: 6), firstIndex: 1)
        let timeline = Timeline(id: id, clusterID: SourceID(high: 1, low: 2), firstIndex: .max - 1, ancestors: [ancestor])
        let text = String(decoding: timeline.json, as: UTF8.self)
        #expect(
            text
                == #"{"ancestors":[{"first_index":1,"id":"19700101T000005Z-00000006"}],"cluster_id":"00000000-0000-0001-0000-000000000002","#
                + #""first_index":18446744073709551614,"format":1}"# + "\n")
        func read(_ old: String, _ new: String) throws -> Timeline {
            try Timeline(id: id, json: Array(text.replacing(old, with: new).utf8))
        }
        #expect(try read(#""format""#, #""later": [1],  "format""#) == timeline)
        let claimed = try read(#""format":1"#, #""format":1,"generation":"1799402285-3f""#)
        #expect("\(claimed.generation)" == "1799402285-3f" && timeline.generation == .first)
        #expect(String(decoding: claimed.json, as: UTF8.self).hasSuffix(#""format":1,"generation":"1799402285-3f"}"# + "\n"))
        #expect(failure { try read(#""format":1"#, #""format":1,"generation":"soon""#) } == .damaged)
        #expect(failure { try read(#""format":1"#, #""format":2"#) } == .newerFormat)
        for (old, new) in [
            ("}\n", ""), ("18446744073709551614", "0"), ("18446744073709551614", "-1"), ("19700101T000005Z-00000006", Self.timeline),
            ("-0001-", ""),
        ] {
            #expect(failure { try read(old, new) } == .damaged)
        }
    }
}
