import ClusterAPI
import Common
import LogFormat
import MySQLClient
import NIOCore
import Testing

@testable import NodeAdmin
@testable import NodeBase
@testable import NodeFailover
@testable import NodeOperations
@testable import NodeStatus

/// What is reported to people and load balancers about the registered servers.
@Suite struct ServerOverviewTests {
    @Test func `each server has a role, and the nodes that reach it`() throws {
        var answer = ServerSamples.overview(seen: { $0["db3"].facts = nil }, reported: { $0.silent = ["db3"] }).answer
        #expect(answer.servers.map(\.role) == [.primary, .replica, .gone])
        #expect(answer.servers.map(\.reachedBy) == [["n1", "n2"], ["n1", "n2"], []])
        #expect(answer.primary == PrimaryAnswer(server: "db1", address: "db1:3306", epoch: 1, step: .open) && answer.waitsFor == nil)
        answer = ServerSamples.overview(ServerSamples.replace).answer
        #expect(answer.servers.map(\.role) == [.left, .primary, .replica] && answer.primary.epoch == 2)
    }

    @Test func `a URL with options is one word of the command in a hint`() throws {
        let overview = ServerSamples.overview(seen: { $0["db3"].facts = nil }, reported: { $0.silent = ["db3"] })
        var server = try #require(overview.settings["db3"])
        server.url = "mysql://k@db3:3306?ssl-mode=verify-identity&ssl-ca=/etc/ca.pem"
        let hint = try #require(overview.alerts(about: server).first).hint
        #expect(hint.contains("kingbus-ctl servers add db3 '\(server.url)' --clone"))
    }

    @Test func `a client pairs a problem with its alert by code and subject`() {
        let overview = ServerSamples.overview(seen: { $0["db3"].facts = nil }, reported: { $0.silent = ["db3"] })
        let server = overview.answer.servers[2]
        #expect(server.problemCodes == ["server_unsuitable"])
        #expect(server.problems(besides: []).count == 1)
        let reworded = overview.alerts.map { AlertAnswer(code: $0.code, subject: $0.subject, message: "other words", hint: "") }
        #expect(server.problems(besides: reworded).isEmpty)
    }

    @Test func `the warning about retention is known by its code`() {
        var answer = HandoverAnswer()
        answer.warnings = ["a", "retention"]
        answer.warningCodes = ["no_retention", "of_a_newer_node"]
        #expect(answer.warningsBesidesRetention == ["retention"])
    }

    @Test func `the dry run of a failover says that a backup is killed, and that of a switchover does not`() {
        var overview = ServerSamples.overview(seen: { $0["db2"].facts!.isLocked = true })
        #expect(overview.lockWarning(at: "db2", isForced: true)?.contains("global read lock: the session that holds it") == true)
        #expect(overview.lockWarning(at: "db2", isForced: false) == nil && overview.lockWarning(at: "db3", isForced: true) == nil)
        overview.view.isPrimaryUnreachable = true
        #expect(overview.lockWarning(at: "db2", isForced: false) != nil)
    }

    @Test func `one errant transaction is counted in the singular`() {
        #expect(["db1:1", "db1:1-2"].map { ServerSamples.set($0).errantCount } == ["1 errant transaction", "2 errant transactions"])
    }

    @Test func `transactions are compared with the log`() {
        let overview = ServerSamples.overview(seen: { view in
            view["db2"].facts!.executed = ServerSamples.set("db1:1-8,db2:1")
            view["db2"].facts!.channels[0].lagSeconds = 3
        })
        let server = overview.answer.servers[1]
        #expect(server.missingGTIDSet == "\(ServerSamples.set("db1:9-10"))" && server.surplusGTIDSet == "\(ServerSamples.set("db2:1"))")
        #expect(server.lagSeconds == 3 && overview.answer.servers[2].lagSeconds == 0)
        #expect(server.problems.count == 1 && overview.answer.servers[2].problems.isEmpty)
    }

    @Test func `a primary that came back without its last transactions shows which ones`() {
        let overview = ServerSamples.overview(seen: { view in
            (view["db1"].facts!.isReadOnly, view["db1"].facts!.waitsForACK) = (true, false)
            view["db1"].facts!.executed = ServerSamples.set("db1:1-9")
        })
        #expect(overview.answer.servers[0].problems.first?.hasPrefix("it has lost transactions: \(ServerSamples.set("db1:10")).") == true)
    }

    @Test func `transactions that a running primary has lost are shown as soon as nothing is pulled from it`() {
        func problems(isBarred: Bool) -> [String] {
            ServerSamples.overview(seen: { view in
                view["db1"].facts!.executed = ServerSamples.set("db1:1-9")
                view.isBarred = isBarred
            }).answer.servers[0].problems
        }
        // Its answer may be older than the log.
        #expect(problems(isBarred: false).isEmpty)
        #expect(problems(isBarred: true).first?.hasPrefix("it has lost transactions: \(ServerSamples.set("db1:10")).") == true)
    }

    @Test func `a person who registers the primary need not switch semi-synchronous replication on`() {
        var overview = ServerSamples.overview(seen: { $0["db1"].facts!.waitsForACK = false })
        #expect(overview.answer.servers[0].problems.count == 1)
        overview.justRegistered = "db1"
        #expect(overview.answer.servers[0].problems.isEmpty)
    }

    // MARK: - Who reaches the primary

    struct Reach: Sendable {
        /// The nodes that get no sign of life from db1.
        var silent: Set<String>
        /// The nodes that have not reported.
        var unheard: Set<String> = []
        /// The nodes that cannot decrypt the password for db1.
        var blind: Set<String> = []
        var isGone: Bool
    }

    @Test(arguments: [
        Reach(silent: ["n2", "n3"], isGone: false), Reach(silent: ["n1"], isGone: false), Reach(silent: ["n1", "n2", "n3"], isGone: true),
        Reach(silent: ["n1", "n2"], unheard: ["n3"], isGone: true), Reach(silent: ["n1"], unheard: ["n2", "n3"], isGone: false),
        Reach(silent: ["n1", "n2"], blind: ["n3"], isGone: true), Reach(silent: ["n1"], blind: ["n3"], isGone: false),
        Reach(silent: ["n1"], blind: ["n2", "n3"], isGone: false), Reach(silent: ["n2", "n3"], blind: ["n1"], isGone: false),
    ])
    func `a server is gone if a majority of the voters says so, and no voter that answers says otherwise`(reach: Reach) {
        func report(_ name: String) -> ClusterReport {
            var report = ClusterFixture.report(name, role: name == "n1" ? .leader : .follower)
            let isBlind = reach.blind.contains(name)
            report.failover = FailoverReport(silent: reach.silent.contains(name) ? ["db1"] : [], quietSeconds: isBlind ? [:] : ["db1": 4])
            if isBlind { report.secret.note(unreadable: "server db1") }
            return report
        }
        let heard = ["n2", "n3"].filter { !reach.unheard.contains($0) }.map { (report: report($0), ago: TimeAmount.seconds(1)) }
        let view = ClusterFixture.view(own: report("n1"), leader: "n1", heard: heard)
        #expect(view.isUnreachable("db1") == reach.isGone)
        #expect(
            Set(view.members(reaching: "db1")) == Set(["n1", "n2", "n3"]).subtracting(reach.silent.union(reach.unheard).union(reach.blind)))
    }

    struct Successor: Sendable {
        var title: String
        /// Seconds since the last sign of life that n1, n2 and n3 got from db1; nil if a node has not asked.
        var quiet: [Double?]
        /// The nodes that could pull at once.
        var ready: Set<String> = []
        var full: Set<String> = []
        /// How old the reports are.
        var ago: TimeAmount = .zero
        var successors: [String] = []
    }

    @Test(arguments: [
        Successor(title: "only the leader has lost the primary", quiet: [3, 0.9, 0.2], successors: ["n2", "n3"]),
        Successor(title: "one of them is connected to it", quiet: [3, 0.9, 0.2], ready: ["n3"], successors: ["n3", "n2"]),
        Successor(title: "another one has lost it, too", quiet: [3, 2.9, 0.2], successors: ["n3"]),
        Successor(title: "a disk is full", quiet: [3, 0.9, 0.2], full: ["n2"], successors: ["n3"]),
        Successor(title: "the primary has died, and the others asked it last", quiet: [3, 2, 2.1]),
        Successor(title: "the others reported just before it died", quiet: [3, 0.9, 1], ago: .seconds(1)),
        Successor(title: "the others have not asked it, or report what cannot be", quiet: [3, nil, .greatestFiniteMagnitude]),
        Successor(title: "this node has not asked it", quiet: [nil, 0, 0]),
        Successor(title: "this node has never reached it, and another one has lost it, too", quiet: [1e9, 0, 60], successors: ["n2"]),
    ])
    func `a leader that the primary is silent for is replaced by a node that got a later sign of life`(given: Successor) {
        let reports = zip(["n1", "n2", "n3"], given.quiet).map { name, quiet in
            var report = ClusterFixture.report(name, role: name == "n1" ? .leader : .follower)
            report.failover = FailoverReport(silent: quiet ?? 0 < 3 ? [] : ["db1"], quietSeconds: quiet.map { ["db1": $0] } ?? [:])
            report.canPull = given.ready.contains(name)
            report.needs.isDiskLow = given.full.contains(name)
            return report
        }
        let view = ClusterFixture.view(own: reports[0], leader: "n1", heard: reports.dropFirst().map { ($0, given.ago) })
        #expect(view.voters(reaching: "db1").map(\.name) == given.successors)
    }

    private func refusal(
        _ request: FailoverRequest, _ change: (inout ClusterSettings) -> Void = { _ in },
        seen: (inout FailoverDecision.View) -> Void = { _ in }
    ) -> String? {
        do throws(AdminError) { try ServerSamples.overview(change, seen: seen).check(request) } catch {
            return "\(error.code): \(error.message)"
        }
        return nil
    }

    @Test func `no bypass goes on with a primary that was closed for lost transactions`() {
        for cause in [PrimaryStep.Cause.silence, .loss] {
            let settings = ServerSamples.settings { _ = $0.closePrimary(of: 1, because: cause, at: 1) }
            #expect(settings.failover.interruptedPrimary?.name == (cause == .loss ? nil : "db1"))
        }
    }

    @Test(arguments: [(2, 0, false), (3, 0, true), (0, 2, true)] as [(UInt64, UInt64, Bool)])
    func `a switchover allows for the rounding of Seconds_Behind_Source only`(reported: UInt64, measured: UInt64, isRefused: Bool) {
        let behind: (inout FailoverDecision.View) -> Void = { view in
            view["db2"].facts!.executed = ServerSamples.set("db1:1-8")
            view["db2"].facts!.channels[0].lagSeconds = reported
            let (facts, log) = (view["db2"].facts!, LogMoment(required: view.log, ageOfFirst: { _ in measured }))
            view["db2"].progress.record(facts, log: log, at: .now())
        }
        let reason = "no_candidate: no server can take over from db1: db2: it is \(max(reported, measured)) s behind"
        #expect(refusal(FailoverRequest(to: "db2"), seen: behind) == (isRefused ? reason : nil))
    }

    @Test func `a request for another primary is refused with the reason why no server can be it`() {
        #expect(refusal(FailoverRequest()) == nil && refusal(FailoverRequest(to: "db3")) == nil)
        #expect(refusal(FailoverRequest(to: "db9")) == "unknown_server: no server 'db9' is registered")
        let behind: (inout FailoverDecision.View) -> Void = { view in
            view["db2"].facts!.executed = ServerSamples.set("db1:1-8")
            view["db2"].facts!.channels[0].lagSeconds = 60
            view["db3"].facts = nil
        }
        let reasons = "no_candidate: no server can take over from db1: db2: it is 60 s behind; db3: it does not respond"
        #expect(refusal(FailoverRequest(), seen: behind) == reasons)
        let aheadOfLog: (inout FailoverDecision.View) -> Void = { view in
            behind(&view)
            (view["db1"].facts!.waitsForACK, view["db1"].facts!.executed) = (false, ServerSamples.set("db1:1-11"))
        }
        #expect(refusal(FailoverRequest(), seen: aheadOfLog) == reasons)
        // Its clients wait anyway if the primary is lost, or a person does not want to wait for it.
        #expect(refusal(FailoverRequest(force: true), seen: behind) == nil)
        #expect(
            refusal(
                FailoverRequest(),
                seen: { view in
                    behind(&view)
                    view["db1"].facts = nil
                }) == nil)
        #expect(refusal(FailoverRequest(to: "db3", force: true), seen: behind)?.hasSuffix("db3: it does not respond") == true)
        #expect(
            refusal(FailoverRequest(force: true), { _ = $0.closePrimary(of: 1, because: .request, at: 1) })?.hasPrefix("change_in_progress")
                == true)
    }

    @Test func `a person can name a server while a change waits`() {
        #expect(refusal(FailoverRequest(to: "db3"), { _ = $0.closePrimary(of: 1, because: .silence, at: 1) }) == nil)
    }

    // MARK: - Load balancers

    private func probe(_ facts: ObservedServer?, after change: (inout ClusterSettings) -> Void = { _ in }) -> HealthCheck {
        HealthCheck(
            settings: ServerSamples.settings(change).failover, log: ServerSamples.set("db1:1-10"),
            response: facts.map { .init(facts: $0, queriedAt: .now()) })
    }

    @Test func `clients write to the open primary only, and the log decides which one that is`() {
        let facts = ServerSamples.facts("db1")
        #expect(probe(facts).reasonNotToWrite(to: "db1") == nil)
        #expect(probe(nil).reasonNotToWrite(to: "db1") == "it does not respond")
        #expect(probe(nil).reasonNotToWrite(to: "db1", isWritableForOthers: true) == nil)
        var closed = facts
        closed.isOffline = true
        #expect(probe(closed).reasonNotToWrite(to: "db1") == "it has offline_mode=ON")
        closed.isReadOnly = true
        #expect(probe(closed).reasonNotToWrite(to: "db1") == "it is read-only")
        #expect(probe(facts).reasonNotToWrite(to: "db2") == "it is not the primary")
        #expect(probe(facts, after: ServerSamples.replace).reasonNotToWrite(to: "db1") == "it is not the primary")
        #expect(probe(nil).reasonNotToWrite(to: "db9") == "it is not registered")
    }

    @Test func `the lag of a replica is not known while the primary confirms commits that the log lacks`() {
        var overview = ServerSamples.overview(seen: { $0["db1"].facts?.executed = ServerSamples.set("db1:1-20") })
        func reason() -> String? {
            var check = probe(ServerSamples.facts("db2"))
            check.allFacts = overview.view.allFacts
            return check.reasonNotToRead(from: "db2", maxLag: 5)
        }
        // The log of a follower is a moment behind.
        #expect(reason() == nil && overview.answer.servers.map(\.lagSeconds) == [0, 0, 0])
        overview.view["db1"].facts?.waitsForACK = false
        #expect(reason()?.hasPrefix("its lag is unknown") == true && overview.answer.servers.map(\.lagSeconds) == [0, nil, nil])
        overview.view["db1"].facts = nil
        overview.view["db2"].facts?.bypass = BypassMark(BypassRecord(id: 1, primaryUUID: ServerSamples.uuid("db1")))
        #expect(reason()?.hasPrefix("its lag is unknown") == true)
    }

    @Test func `clients read from replicas that are not too far behind, and never from a former primary`() {
        var facts = ServerSamples.facts("db2")
        #expect(probe(facts).reasonNotToRead(from: "db2", maxLag: 0) == nil)
        facts.isReadOnly = false
        #expect(probe(facts).reasonNotToRead(from: "db2", maxLag: nil) == "it is writable")
        (facts.isReadOnly, facts.executed, facts.channels[0].lagSeconds) = (true, ServerSamples.set("db1:1-9"), nil)
        #expect(probe(facts).reasonNotToRead(from: "db2", maxLag: nil) == nil)
        #expect(probe(facts).reasonNotToRead(from: "db2", maxLag: 5) == "its lag is unknown")
        facts.channels[0].lagSeconds = 6
        #expect(probe(facts).reasonNotToRead(from: "db2", maxLag: 5) == "it lags by 6 s")
        #expect(probe(facts).reasonNotToRead(from: "db2", maxLag: 6) == nil)
        facts.isOffline = true
        #expect(probe(facts).reasonNotToRead(from: "db2", maxLag: 6) == "it has offline_mode=ON")
        #expect(probe(nil).reasonNotToRead(from: "db2", maxLag: nil) == "it does not respond")
        #expect(probe(ServerSamples.facts("db1")).reasonNotToRead(from: "db1", maxLag: nil) == "it is the primary")
        let former = probe(ServerSamples.facts("db2"), after: ServerSamples.replace).reasonNotToRead(from: "db1", maxLag: nil)
        #expect(former == "it is a former primary and has not rejoined as a replica yet")
    }
}
