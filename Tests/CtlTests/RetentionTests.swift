import ArgumentParser
import ClusterAPI
import Common
import Testing

@testable import kingbus_ctl

@Suite struct RetentionTests {
    private static let set = "3e11fa47-71ca-11e1-9e33-c80aa9429562:1-5"

    private func decoded<Answer: Decodable>(_ json: String) throws -> Answer { try JSON.decode(Answer.self, from: Array(json.utf8)) }

    @Test("a purge reports what was purged, and which readers kept segments")
    func purged() throws {
        let answer: PurgeAnswer = try decoded(
            """
            {"dry_run":false,"segments":2,"bytes":3221225472,"first_index":9,"purged_gtid_set":"\(Self.set)",
             "held_by":[{"kind":"reader","name":"n2","bytes":1024},{"kind":"consumer","name":"cdc","bytes":2048},
                        {"kind":"mirror","name":"b1","bytes":3}],
             "exceeded":[{"kind":"consumer","name":"old","bytes":4096}]}
            """)
        #expect(
            answer.text == """
                purged 2 segments (3.0 GiB)
                replicas cannot fetch: \(Self.set)
                held back by a replica connected to n2: 1.0 KiB
                held back by the consumer cdc: 2.0 KiB
                held back by the mirror b1: 3 B
                the consumer old lost segments that it needs: its backlog exceeds its retention limit

                """)
    }

    @Test("a dry run says that nothing was purged yet")
    func planned() throws {
        let rest = #""first_index":null,"purged_gtid_set":"","held_by":[],"exceeded":[]}"#
        let plan: PurgeAnswer = try decoded(#"{"dry_run":true,"segments":1,"bytes":10,"# + rest)
        #expect(plan.text == "would purge 1 segment (10 B)\nreplicas could no longer fetch: (empty)\n")
        let nothing: PurgeAnswer = try decoded(#"{"dry_run":true,"segments":0,"bytes":0,"# + rest)
        #expect(nothing.text == "nothing to purge\nreplicas cannot fetch: (empty)\n")
    }

    @Test(
        "a purge needs exactly one goal that can be read",
        arguments: [
            [], ["--to", set, "--keep-bytes", "1"], ["--to", "x:1"], ["--keep-bytes", "many"], ["--keep-age", "7"], ["--keep-age", "-1d"],
        ])
    func badPurge(arguments: [String]) {
        #expect(throws: (any Error).self) { try PurgeCommand.parse(arguments) }
    }

    @Test("sizes and times may have units")
    func goodPurge() throws {
        #expect(try PurgeCommand.parse(["--keep-bytes", "2GiB"]).keepBytes?.count == 2 << 30)
        #expect(try PurgeCommand.parse(["--keep-age", "7d", "--yes"]).keepAge?.seconds == 604_800)
    }

    @Test("an age is shown in the largest unit that fits")
    func retentionText() throws {
        #expect(RetentionAnswer(retainBytes: 1 << 30, retainAge: 604_800).text == "size  at most 1.0 GiB\nage   at most 7d\n")
        #expect(
            RetentionAnswer(retainBytes: nil, retainAge: nil, segmentSize: 1 << 20).text.hasSuffix("\nfiles  rotated after 1.0 MiB\n"))
        #expect(RetentionAnswer(retainBytes: nil, retainAge: 90).text == "size  no limit\nage   at most 90s\n")
    }

    @Test("the size of the files can be changed without another limit")
    func segmentSize() throws {
        #expect(try RetentionCommand.Set.parse(["--segment-size", "64MiB"]).segmentSize?.count == 64 << 20)
        #expect(throws: (any Error).self) { try RetentionCommand.Set.parse([]) }
    }

    @Test("the list shows which consumers need a purged part of the log")
    func consumers() {
        let consumer = ConsumerStatus(
            name: "cdc", state: .purged, connected: false, holdBytes: 1024, neededIndex: 1, behindBytes: 4096, expandCompressed: false)
        #expect(
            ConsumersAnswer(consumers: [consumer]).text == """
                CONSUMER  STATE                                  CONNECTED  UNSENT  RETAINED  HOLDS UP TO  EXPAND COMPRESSED
                cdc       purged: the log that it needs is gone  no         -       4.0 KiB   1.0 KiB      no

                """)
        #expect(ConsumersAnswer(consumers: []).text.hasPrefix("there are no consumers"))
        var lost = consumer
        lost.isUser = false
        #expect(ConsumersAnswer(consumers: [lost]).text.contains("no: there is no such user"))
        var reading = consumer
        (reading.lagTransactions, reading.expandCompressed) = (1, true)
        #expect(ConsumersAnswer(consumers: [reading]).text.contains(/1 transaction +4.0 KiB +1.0 KiB +yes/))
    }

    @Test("the error for a wrong size or time shows a right one", arguments: ["--retain-bytes", "--retain-age", "--segment-size"])
    func wrongAmount(option: String) {
        let error = #expect(throws: (any Error).self) { try RetentionCommand.Set.parse([option, "500X"]) }
        let message = error.map { RetentionCommand.Set.message(for: $0) } ?? ""
        #expect(message.contains(option == "--retain-age" ? "12h" : "500GiB"))
    }

    @Test("all commands that remove something take --yes", arguments: ["users", "consumers", "members", "servers"])
    func yes(group: String) throws {
        _ = try KingbusCtl.parseAsRoot([group, "remove", "name", "--yes"])
    }

    @Test func `a purge is repeated until the node has checked the archive, and reports the sums`() async throws {
        func answer(segments: UInt64, firstIndex: UInt64?, unfinished: Bool?) -> PurgeAnswer {
            var answer = PurgeAnswer(
                dryRun: false, segments: segments, bytes: 10 * segments, firstIndex: firstIndex, purgedGTIDSet: "", heldBy: [], exceeded: []
            )
            answer.unfinished = unfinished
            return answer
        }
        var later = [answer(segments: 60, firstIndex: 200, unfinished: true), answer(segments: 0, firstIndex: nil, unfinished: nil)]
        let total = try await answer(segments: 63, firstIndex: 100, unfinished: true).finished { later.removeFirst() }
        #expect(later.isEmpty && total == answer(segments: 123, firstIndex: 200, unfinished: nil))
    }

    @Test func `the differences between segments give the same table and JSON as the whole sets`() {
        let source = SampleStatus.source
        let whole = ["1-2", "1-5", "1-5", "1-6"].map { SegmentAnswer(firstIndex: 1, path: "a", bytes: 1, gtidSetBefore: "\(source):\($0)") }
        var brief = whole
        for (number, added) in [(1, "\(source):3-5"), (2, ""), (3, "\(source):6")] {
            (brief[number].gtidSetBefore, brief[number].gtidSetAdded) = (nil, added)
        }
        #expect(SegmentsCommand.withWholeSets(brief) == whole && SegmentsCommand.withWholeSets(whole) == whole)
        #expect(SegmentsCommand.table(brief, executed: "\(source):1-9") == SegmentsCommand.table(whole, executed: "\(source):1-9"))
    }

    @Test("the list of segments shows when each began, its transactions, and the total size")
    func segments() {
        let source = SampleStatus.source
        let segments = [
            SegmentAnswer(firstIndex: 1, path: "a", bytes: 1024, gtidSetBefore: ""),
            SegmentAnswer(firstIndex: 9, path: "b", bytes: 512, gtidSetBefore: "\(source):1-5", beganAt: "2026-01-31T10:20:30Z"),
        ]
        #expect(
            SegmentsCommand.table(segments, executed: "\(source):1-7") == """
                FIRST ENTRY  SIZE     FILE      BEGAN                 TRANSACTIONS
                1            1.0 KiB  a         -                     \(source):1-5
                9            512 B    b         2026-01-31T10:20:30Z  \(source):6-7
                             1.5 KiB  in total

                """)
    }
}
