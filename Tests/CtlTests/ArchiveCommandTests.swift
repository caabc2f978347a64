import ArgumentParser
import ClusterAPI
import Common
import ObjectStore
import TestSupport
import Testing

@testable import ClusterSetup
@testable import kingbus_ctl

@Suite struct ArchiveCommandTests {
    private static let source = "3e11fa47-71ca-11e1-9e33-c80aa9429562"

    private static func archive() throws -> ArchiveAnswer {
        let json = """
            {"state":"writing","url":"s3://logs/shop?region=eu-west-1","interval":5,"retain_age":63072000,"when_full":"wait",
             "has_credentials":true,"keys":1,"timeline":"20261225T213000Z-3fa9c1d2","oldest_time":"2026-12-25T21:30:00Z","segments":2,
             "bytes":3072,"lag_seconds":2,"pending_bytes":100,"archived_gtid_set":"\(source):1-5","purged_gtid_set":"",
             "nodes":[{"name":"n1","reaches_store":true},{"name":"n2","reaches_store":null,"reason":"it is not reachable"}]}
            """
        return try JSON.decode(ArchiveAnswer.self, from: Array(json.utf8))
    }

    @Test func `the status shows what the archive has, and what is not known`() throws {
        #expect(try Self.archive().line == "writing, s3://logs/shop, behind by 100 B, 2 s")
        #expect(
            try Self.archive().text == """
                state        writing
                url          s3://logs/shop?region=eu-west-1
                timeline     20261225T213000Z-3fa9c1d2
                size         2 segments of 3.0 KiB
                oldest       2026-12-25T21:30:00Z
                archived     \(Self.source):1-5
                purged       (empty)
                behind by    100 B, 2 s
                interval     5s
                keeps        at most 730d
                when full    wait
                encrypted    yes, the cluster has 1 key
                credentials  stored in the cluster
                node n1      can reach the store
                node n2      unknown: it is not reachable

                """)
    }

    @Test func `only an archive that is off or written needs no attention`() throws {
        var archive = try Self.archive()
        #expect(!archive.needsAttention && !ArchiveAnswer(state: .off).needsAttention)
        #expect([.failing, .paused, .unknown, .init(rawValue: "newer")].allSatisfy { ArchiveAnswer(state: $0).needsAttention })
        archive.nodes[1].reachesStore = false
        #expect(archive.needsAttention)
    }

    @Test func `wait for archive ends only if the archive is known to have the set`() throws {
        var status = StatusAnswer(node: "n1", leader: "n1", appliedIndex: 9, executed: "\(Self.source):1-9", members: [])
        func obstacle(_ set: String) throws -> String? {
            var condition = WaitCondition(goal: .archive, wanted: try GTIDSet(parsing: "\(Self.source):\(set)"))
            return try condition.obstacle(in: status)
        }
        #expect(try obstacle("1") == "\(status.node) has no archive configured")
        status.archive = try Self.archive()
        #expect(try obstacle("1-5") == nil)
        #expect(try obstacle("1-7") == "the archive is missing \(Self.source):6-7")
        status.archive?.purgedGTIDSet = "\(Self.source):1-3"
        #expect(try obstacle("1-2") == "the archive starts only after \(Self.source):1-3")
        #expect(try obstacle("1-3") == nil)
        #expect(try obstacle("1-4") == nil)
        status.archive?.archivedGTIDSet = nil
        #expect(try obstacle("1") == "\(status.node) does not know which transactions are archived")
    }

    @Test func `a purge names the archive as what holds it back, or as what gets a gap`() {
        let hold = PurgeHold(kind: .archive, name: "archive", bytes: 2048)
        var plan = PurgeAnswer(dryRun: true, segments: 0, bytes: 0, firstIndex: nil, purgedGTIDSet: "", heldBy: [hold], exceeded: [])
        #expect(plan.text.hasSuffix("held back by the archive, which is not yet known to have these segments: 2.0 KiB\n"))
        (plan.heldBy, plan.exceeded) = ([], [hold])
        #expect(plan.text.hasSuffix("the archive would have a gap of 2.0 KiB\n"))
    }

    @Test(arguments: [nil, "token"]) func `only a key that expires gets a warning`(token: String?) throws {
        let warning = try StoreCredentials(accessKeyID: "a", secretAccessKey: "s", sessionToken: token).warningIfStored
        #expect((warning?.contains("stops when the key expires") ?? false) == (token != nil))
    }

    @Test(
        .enabled(if: runsAllTests),
        arguments: [
            ["set", "--when-full", "drop"], ["set", "--interval", "soon"], ["set", "/mnt/archive"], ["set", "s3://key:secret@logs/shop"],
            ["set", "--credentials-file", "f", "--no-credentials"], ["purge"], ["purge", "--keep-age", "1d", "--keep-bytes", "1GiB"],
        ])
    func `wrong arguments are refused`(arguments: [String]) {
        #expect(throws: (any Error).self) { try ArchiveCommand.parseAsRoot(arguments) }
    }
}
