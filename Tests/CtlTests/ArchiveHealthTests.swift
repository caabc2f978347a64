import ClusterAPI
import Common
import Testing

@testable import kingbus_ctl

/// `archive status`, `archive verify` and `wait --for archive` report only what the archive has.
@Suite struct ArchiveHealthTests {
    private static let source = "3e11fa47-71ca-11e1-9e33-c80aa9429562"

    /// The log began after 1-3 and has skipped 25-27. The archive has lost 40-42.
    private var archive: ArchiveAnswer = {
        var archive = ArchiveAnswer(state: .writing)
        (archive.archivedGTIDSet, archive.lostGTIDSet) = ("\(source):1-24:28-39:43-50", "\(source):1-3:25-27")
        archive.holes = [ArchiveHoleAnswer(firstIndex: 77, gtidSet: "\(source):40-42", reason: "it is missing", accepted: false)]
        archive.alerts = [AlertAnswer(code: "archive_damaged", message: "the archive lacks 40-42", hint: "")]
        (archive.checkRate, archive.checkAgeSeconds, archive.publicKeys) = (0, 5, ["age1new", "age1old"])
        archive.accessKeyID = "AKIAWRITER"
        return archive
    }()

    private func obstacle(_ set: String, _ change: (inout StatusAnswer) -> Void = { _ in }) throws -> String? {
        var status = StatusAnswer(node: "n1", leader: "n1", appliedIndex: 9, executed: "\(Self.source):1-50", members: [])
        status.archive = archive
        change(&status)
        var condition = WaitCondition(goal: .archive, wanted: try GTIDSet(parsing: "\(Self.source):\(set)"))
        return try condition.obstacle(in: status)
    }

    @Test func `an alert needs attention, and the status shows it with the check and the keys`() {
        #expect(archive.needsAttention)
        for part in ["the archive lacks 40-42 [archive_damaged]", "names and metadata 5 s ago", "age1new (encrypts)", "age1old\n"] {
            #expect(archive.text.contains(part))
        }
        #expect(archive.text.split(separator: "\n").contains { $0.hasPrefix("access key") && $0.hasSuffix(" AKIAWRITER") })
    }

    @Test(arguments: [("1-3", nil), ("1-24", nil), ("1-30", nil), ("1-2", "1-2"), ("25-27", "25-27"), ("1-26", "25-26"), ("1-50", "40-42")])
    func `wait for archive confirms neither a hole nor skipped transactions`(wanted: String, lacking: String?) throws {
        #expect(try obstacle(wanted) == lacking.map { "the archive is missing \(Self.source):\($0)" })
    }

    @Test(arguments: [("41", false), ("25-27", false), ("51", true)])
    func `wait for archive does not advise waiting at a hole or a gap`(wanted: String, advisesWaiting: Bool) throws {
        var status = StatusAnswer(node: "n1", leader: "n1", appliedIndex: 9, executed: "\(Self.source):1-51", members: [])
        status.archive = archive
        var condition = WaitCondition(goal: .archive, wanted: try GTIDSet(parsing: "\(Self.source):\(wanted)"))
        #expect(try condition.obstacle(in: status) != nil)
        #expect(condition.hint.contains(advisesWaiting ? "--timeout" : "archive verify"))
    }

    @Test func `verify reports what the leader has repaired`() {
        var answer = archive
        #expect(!ArchiveVerification(answer).text.contains("repaired"))
        answer.repairedSegments = 2
        #expect(ArchiveVerification(answer).text.contains("2 segments were missing or damaged, and uploaded again"))
    }

    @Test func `wait for archive trusts nothing while the store fails or the upstream is blocked`() throws {
        #expect(try obstacle("4") { $0.archive?.state = .failing } == "the archive's state is failing")
        #expect(try obstacle("4") { $0.upstream.state = .blocked }?.hasPrefix("Kingbus cannot read from the upstream") == true)
    }

    @Test func `verify lists the leader's holes once`() {
        let verification = ArchiveVerification(archive)
        #expect(verification.gtidSet == "\(Self.source):4-24:28-39:43-50" && verification.problems.isEmpty)
        #expect(verification.text.contains("from entry 77: \(Self.source):40-42"))
    }
}
