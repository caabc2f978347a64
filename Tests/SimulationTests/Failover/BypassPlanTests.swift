import Bypass
import Common
import LogFormat
import MySQLClient
import Testing

/// At which server a bypass is allowed.
@Suite struct BypassPlanTests {
    private static func uuid(_ number: Int) -> String { "00000000-0000-0000-0000-00000000000\(number)" }

    /// db1 accepts writes, and db2 replicates. Both have ten transactions of db1.
    private func plan(
        known: BypassPlan.Knowledge = .init(), isForced: Bool = false, isSecondCandidate: Bool = true,
        _ change: (inout ObservedServer?, inout ObservedServer?) -> Void = { _, _ in }
    ) -> String {
        var channel = ReplicationChannel()
        channel.isApplying = true
        var (first, second): (ObservedServer?, ObservedServer?) = (ObservedServer(), ObservedServer())
        let executed = try! GTIDSet(parsing: "\(Self.uuid(1)):1-10")
        (first!.serverUUID, first!.executed) = (Self.uuid(1), executed)
        (second!.serverUUID, second!.executed, second!.isReadOnly, second!.channels) = (Self.uuid(2), executed, true, [channel])
        change(&first, &second)
        let servers = [("db1", true, first), ("db2", isSecondCandidate, second)].map { name, isCandidate, facts in
            BypassPlan.Server(
                name: name, isCandidate: isCandidate, facts: facts.map { .success($0) } ?? .failure(ClientError(.silent, at: name, "no")))
        }
        do {
            let plan = try BypassPlan(servers, known: known, isForced: isForced)
            return (plan.changes + plan.warnings).joined(separator: "\n")
        } catch { return "refused: \(error.message). \(error.hint)" }
    }

    @Test func `the replicas are marked before the primary, which is opened if it has restarted`() {
        #expect(
            plan().hasPrefix("db2: set the bypass mark, so that no failover promotes it\ndb1: set the bypass mark, and disable semi-sync"))
        let restarted = plan { first, _ in first!.isReadOnly = true }
        #expect(restarted.contains("db1: make it writable"))
    }

    @Test(arguments: [true, false]) func `a primary that a recovered cluster has left out gets no bypass, even by force`(isCandidate: Bool)
    {
        let generation = Generation(after: .first, at: 100, random: 1)
        func mark(_ number: Int) -> GenerationMark { GenerationMark(generation, clusterID: .zero, serverUUID: Self.uuid(number)) }
        func isRefused(markOf server: Int = 2, _ change: (inout ObservedServer) -> Void = { _ in }) -> Bool {
            plan(isForced: true, isSecondCandidate: isCandidate) { first, second in
                second!.generationMark = mark(server)
                change(&first!)
            }.hasPrefix("refused: ")
        }
        #expect(isRefused())
        #expect(!isRefused { $0.generationMark = mark(1) })
        #expect(!isRefused { $0.executed.formUnion(generation.firstTransaction) })
        // The mark came with the files of another server.
        #expect(!isRefused(markOf: 3))
    }

    @Test func `a primary that was closed before the leader died gets a bypass, if all candidates show that none was opened`() {
        var known = BypassPlan.Knowledge(closedUUIDs: [Self.uuid(1)])
        #expect(plan(known: known).hasPrefix("refused: "))
        known.interruptedUUID = Self.uuid(1)
        #expect(plan(known: known).contains("db1: set the bypass mark, and disable semi-sync"))
        #expect(
            plan(known: known) { first, second in (first!.isReadOnly, second!.channels) = (true, []) }.contains("db2: make it writable"))
        #expect(plan(known: known, isForced: true) { _, second in second = nil }.contains("a node reports that"))
        #expect(
            plan(known: known, isForced: true) { _, second in (second!.isReadOnly, second!.channels) = (false, []) }.hasPrefix("refused: "))
    }

    @Test(arguments: ObservedServer.syncVariables) func `a primary that has restarted without syncs is opened only by force`(name: String) {
        func restarted(isForced: Bool) -> String {
            plan(isForced: isForced) { first, _ in (first!.isReadOnly, first!.variables[name]) = (true, "0") }
        }
        #expect(restarted(isForced: false).hasPrefix("refused: db1 is read-only, and has run with non-durable settings"))
        #expect(restarted(isForced: true).contains("db1: make it writable") && restarted(isForced: true).contains("it may have lost rows"))
        #expect(plan { first, _ in first!.variables[name] = "0" }.hasPrefix("db2: set the bypass mark"))
    }

    @Test func `only a certificate that causes the refusal has its remedy in the hint, and it replaces no other hint`() {
        func refusal(_ first: ClientError, _ second: ClientError, isSecondCandidate: Bool) -> BypassRefusal? {
            let servers = [
                BypassPlan.Server(name: "db1", isCandidate: true, facts: .failure(first)),
                BypassPlan.Server(name: "db2", isCandidate: isSecondCandidate, facts: .failure(second)),
            ]
            return #expect(throws: BypassRefusal.self) { try BypassPlan(servers, known: .init(), isForced: false) }
        }
        let silent = ClientError(.silent, at: "db1", "no")
        var missing = ClientError(.tls, at: "db2", "TLS cannot be started", hint: "check ssl-ca=/ca.pem")
        missing.badCertificate = .server
        let ofReports = refusal(silent, missing, isSecondCandidate: false)
        #expect(ofReports?.hint.hasSuffix("run this command again.") == true && ofReports?.badCertificates == [:])
        let ofCandidate = refusal(silent, missing, isSecondCandidate: true)
        #expect(ofCandidate?.hint.hasSuffix("run this command again. Check ssl-ca=/ca.pem.") == true)
        #expect(ofCandidate?.badCertificates == ["db2": .server])
        #expect(refusal(missing, missing, isSecondCandidate: true)?.hint == "Check ssl-ca=/ca.pem.")
    }

    @Test func `a candidate that cannot be asked needs force, and another server does not`() {
        #expect(plan { _, second in second = nil }.hasPrefix("refused: db2 is a failover candidate, and cannot be queried"))
        #expect(plan(isForced: true) { _, second in second = nil }.hasPrefix("db1: set the bypass mark"))
        #expect(plan(isSecondCandidate: false) { _, second in second = nil }.hasPrefix("db1: set the bypass mark"))
    }

    @Test func `a server for reports and a held one are marked, and prevent nothing`() {
        let reports = plan(isSecondCandidate: false) { first, second in
            (first!.isReadOnly, second!.isReadOnly, second!.channels) = (true, false, [])
        }
        let held = plan(known: .init(closedUUIDs: [Self.uuid(2)])) { first, second in
            (first!.isReadOnly, second!.channels, second!.executed) = (true, [], try! GTIDSet(parsing: "\(Self.uuid(2)):1"))
        }
        for plan in [reports, held] {
            #expect(plan.hasPrefix("db2: set the bypass mark, so that no failover promotes it\ndb1: set the bypass mark, and disable"))
        }
    }

    @Test(arguments: [false, true]) func `a replica that has only flushed needs force`(isForced: Bool) {
        let found = plan(isForced: isForced) { _, second in second!.executed.formUnion(try! GTIDSet(parsing: "\(Self.uuid(2)):1")) }
        #expect(isForced ? found.hasPrefix("db2: set the bypass mark") : found.hasSuffix("add --force."))
    }

    @Test func `a second bypass keeps the beginning, the reason and the later end of the first`() throws {
        var (facts, first) = (ObservedServer(), BypassRecord(id: 1, primaryUUID: Self.uuid(1)))
        (first.firstNumber, first.until, first.reason) = (7, 9000, "disks")
        (facts.serverUUID, facts.time, facts.bypass) = (Self.uuid(1), 100, BypassMark(first))
        let plan = try BypassPlan([.init(name: "db1", isCandidate: true, facts: .success(facts))], known: .init(), isForced: false)
        #expect(plan.record(id: 1, at: facts, seconds: 60) == first && plan.warnings.last?.hasPrefix("a bypass is already active") == true)
    }

    @Test func `a stopped replica is not opened in place of a primary that does not answer`() {
        let found = plan(known: .init(primaryUUID: Self.uuid(1)), isForced: true) { first, second in (first, second!.channels) = (nil, []) }
        #expect(found.hasPrefix("refused: cannot query the primary"))
    }

    @Test func `force does not override a sign that the primary was replaced`() {
        let own = try! GTIDSet(parsing: "\(Self.uuid(2)):1")
        let refusals = [
            plan(isForced: true) { _, second in (second!.isReadOnly, second!.channels) = (false, []) }:
                "more than one server is writable: db1 and db2",
            plan(isForced: true) { _, second in second!.isReadOnly = false }: "db2 is a replica, but is writable",
            plan(isForced: true) { _, second in (second!.executed, second!.channels) = (own, []) }:
                "db2 has transactions that db1 does not have",
            plan(isForced: true) { first, _ in first!.isOffline = true }: "db1 has offline_mode=ON",
            plan(known: .init(closedUUIDs: [Self.uuid(1)]), isForced: true): "a node reports that db1 is no longer the primary",
            plan(known: .init(required: own), isForced: true): "db1 is missing transactions that the nodes have",
            plan(isForced: true) { first, second in (first!.isReadOnly, second!.channels) = (true, []) }: "cannot determine the primary",
        ]
        for (found, reason) in refusals { #expect(found.hasPrefix("refused: \(reason)")) }
    }

    @Test func `a primary that lets nobody in is reported with what a person can still do`() {
        #expect(
            plan { first, _ in first = nil }.contains(
                "If you have an open session, run: SET GLOBAL rpl_semi_sync_source_enabled = OFF"))
    }

    @Test func `a mark keeps the rest of its variable, and no reason can end its comment`() throws {
        var record = BypassRecord(id: 0xabc, primaryUUID: Self.uuid(1))
        (record.reason, record.author, record.until) = ("it's */ DROP", "ann@pc7", 99)
        var marks = ServerMarks(parsing: "SET @a = 'b', @c = 1")
        marks.bypass = BypassMark(record)
        #expect(marks.text.ranges(of: "*/").count == 1)
        marks = ServerMarks(parsing: marks.text)
        #expect(try #require(marks.bypass).record == record)
        marks.bypass = nil
        #expect(marks.statements.last == "SET GLOBAL init_replica = 'SET @a = ''b'', @c = 1'")
        #expect(ServerMarks(parsing: "/* kingbus_bypass id=x */").isEmpty)
        let late = ServerMarks(parsing: "/* kingbus_bypass id=1 primary=\(Self.uuid(1)) until=\(UInt64.max) */").bypass
        #expect(late?.record.until == UInt64(UInt32.max))
    }

    @Test func `the log keeps running bypasses and the newest ended ones, and a step never goes back`() throws {
        var settings = ClusterSettings(segmentSize: 1 << 20)
        let records = (1...30).map { BypassRecord(id: $0, primaryUUID: Self.uuid(1)).at($0 == 1 ? .running : .ended) }
        settings.record(bypasses: records + [records[29].at(.running)])
        #expect(settings.failover.bypasses == [records[0]] + records.suffix(15))
        #expect(try ClusterSettings(decoding: settings.encoded().span.bytes) == settings)
    }
}
