import ClusterAPI
import Common
import LogFormat
import MySQLClient
import NodeAdmin
import Testing

@testable import NodeFailover
@testable import NodeStatus

/// The site of ``ServerSamples`` after a `recover`. The log has db1's transactions 1 to 10.
struct RecoveryRulesTests {
    private static let generation = Generation(after: .first, at: 1_800_000_000, random: 7)

    private struct Site {
        var settings: ClusterSettings
        var view: FailoverDecision.View

        init(_ change: (inout ClusterSettings) -> Void = { _ in }) {
            settings = ServerSamples.settings(change)
            settings.raiseFeatureLevel(to: .supported)
            settings.failover.recovery = Recovery(generation: generation, of: settings.failover, forkIndex: 1)
            view = ServerSamples.overview().view
            (view.settings, view.watchSeconds) = (settings.failover, FailoverDecision.watchSeconds)
        }

        var next: FailoverDecision.Action { FailoverDecision(view).next }
        var overview: ServerOverview { ServerSamples.overview(seen: { $0 = view }) }

        mutating func set(_ name: String, has gtids: String) { view[name].facts?.executed = ServerSamples.set(gtids) }

        mutating func restart(_ name: String) {
            var facts = view[name].facts ?? ServerSamples.facts(name)
            (facts.isReadOnly, facts.waitsForACK, facts.channels) = (true, false, [ReplicationChannel()])
            view[name].facts = facts
        }

        mutating func commit(_ change: FailoverDecision.Change) throws {
            let old = settings
            let fits = change.apply(to: &settings, epoch: old.failover.epoch, at: view.now)
            try #require(fits)
            settings.recordChanges(since: old, at: 0, by: "")
            view.settings = settings.failover
        }

        /// Commits the leader's changes, and carries out the tasks of a recovery, up to another action.
        mutating func advance() throws -> FailoverDecision.Action {
            for _ in 0..<30 {
                switch next {
                case .change(let change): try commit(change)
                case .perform(.markGeneration, let name): view[name].facts?.generation = generation
                case .perform(.stopReplication, let name): view[name].facts?.channels = [ReplicationChannel()]
                case .perform(.commitFirstTransaction, let name):
                    view[name].facts?.executed.formUnion(generation.firstTransaction)
                    view.log.formUnion(generation.firstTransaction)
                case .perform(.findHarmless(let gtids), let name): view[name].evidence.inspected.formUnion(gtids)
                case .perform(.saveAbandoned(let gtids), let name):
                    (view[name].evidence.savedGTIDs, view[name].evidence.saved) = (
                        gtids, .init(times: 60...120, copy: .init(node: "n1", inputs: "/data/x/*"))
                    )
                case let other: return other
                }
            }
            return next
        }
    }

    @Test func `a sound primary stays after ten seconds without a sign of the old cluster`() throws {
        var site = Site()
        site.view.watchSeconds = 9
        #expect(site.next == .wait(for: "a sign of the cluster from before the recovery"))
        #expect(site.overview.alerts.map(\.hint) == ["It then continues by itself, with db1 as the primary."])
        site.view.watchSeconds = 10
        #expect(try site.advance() == .idle)
        let failover = site.settings.failover
        #expect(failover.openPrimary?.name == "db1" && failover.epoch == 1_800_000_000 && failover.recovery?.uncompared == [])
        #expect(site.settings.history.awaitingHook.map(\.kind) == [.promoted])
        #expect(site.view.allFacts.values.allSatisfy { $0.generation == Self.generation })
    }

    @Test func `the log inherits from a writable primary whose responses are always older than its last commit`() throws {
        var site = Site()
        try site.commit(FailoverDecision(site.view).claim(for: "db1"))
        site.view.log = ServerSamples.set("db1:1-12")
        site.view.required = site.view.log
        _ = try site.advance()
        #expect(!site.settings.failover.isInheriting)
    }

    @Test func `the newest server is promoted although it is read-only, and is writable only after the log has read it`() throws {
        var site = Site()
        for name in ["db1", "db2"] { site.restart(name) }
        site.set("db2", has: "db1:1-10,db2:1-5")
        #expect(try site.advance() == .wait(for: "the last transactions of db2"))
        #expect(site.settings.failover.openPrimary?.name == "db2")
        site.view.log = ServerSamples.set("db1:1-10,db2:1-5")
        #expect(try site.advance() == .perform(.makeWritable, on: "db2"))
        #expect(site.settings.failover.recovery?.inherited == site.view.log && Self.generation.firstTransaction.isSubset(of: site.view.log))
    }

    @Test func `the status names the command that continues, and what it gives up`() throws {
        var site = Site()
        site.view["db1"].facts = nil
        site.set("db2", has: "db1:1-13")
        site.set("db3", has: "db1:1-11")
        #expect(site.next == .wait(for: "an operator to continue the recovery"))
        let alert = try #require(site.overview.alerts.first)
        #expect(alert.has(.recoveryWaits) && alert.message.hasSuffix(": db1 does not respond"))
        let silent = "it abandons all transactions that only db1 has"
        #expect(alert.hint == "To continue now, run kingbus-ctl failover --force --to db2. Note that \(silent).")
        let plan = try site.overview.plan(for: FailoverRequest(to: "db3", force: true))
        #expect(plan.next == "db3" && plan.warning == "it abandons these transactions of db2: \(ServerSamples.set("db1:12-13")); \(silent)")
        #expect(try site.overview.plan(for: FailoverRequest(to: "db2")).refusal == alert.message)
        #expect(throws: AdminError.self) { try site.overview.heir(for: FailoverRequest(to: "db1", force: true)) }

        let accepted = [(plan.warning, true), (plan.warning?.replacing("12-13", with: "12"), true), (silent, false), (nil, false)]
        for (warning, isEnough) in accepted {
            var request = FailoverRequest(to: "db3", force: true)
            request.accepts = warning
            let heir = try site.overview.heir(for: request)
            #expect(((try? site.overview.checkConsent(of: request, toClaimFor: heir)) != nil) == isEnough)
        }
    }

    @Test(arguments: [true, false])
    func `a server is not held for rows that were rolled back there after the end of the log`(isMarked: Bool) throws {
        var site = Site()
        site.settings.recordCover(of: ServerSamples.set("db1:10"), at: "db1")
        site.settings.recordCheck(of: ServerSamples.set("db1:10"), at: "db3")
        site.view.settings = site.settings.failover
        if isMarked { site.view["db2"].facts?.rolledBack = ServerSamples.set("db1:10") }
        _ = try site.advance()
        let server = try #require(site.settings.failover["db2"])
        #expect(server.standing == (isMarked ? .member : .held) && server.unchecked.isEmpty == isMarked)
    }

    @Test func `a sign of life leaves the claim to an operator`() throws {
        var site = Site()
        site.view.signsOfLife = ["kb2 and kb3 have a quorum"]
        #expect(try site.advance() == .wait(for: "an operator to continue the recovery"))
        site.view.signsOfLife = []
        #expect(site.next == .wait(for: "an operator to continue the recovery"))
        let plan = try site.overview.plan(for: FailoverRequest(to: "db1", force: true))
        #expect(plan.next == "db1" && plan.warning?.hasPrefix("it stops the cluster from before the recovery") == true)
    }

    @Test func `a primary that the log does not know leaves the claim to an operator`() throws {
        var site = Site()
        site.view["db1"].facts = ServerSamples.facts("db2")
        site.view["db1"].facts?.serverUUID = ServerSamples.uuid("db1")
        #expect(FailoverDecision(site.view).obstaclesToClaim(for: "db1") == ["all registered servers are replicas"])
        site.restart("db1")
        site.set("db1", has: "db1:1-10,\(ServerSamples.uuid("db4")):1")
        #expect(site.next == .wait(for: "an operator to continue the recovery"))
        try site.commit(FailoverDecision(site.view).claim(for: "db1"))
        #expect(site.settings.failover.recovery?.sources.contains(ServerSamples.uuid("db4")) == true)
    }

    @Test func `a waiting cluster whose servers are removed does not read their primary`() {
        var site = Site()
        _ = site.settings.unregister("db3")
        #expect(site.settings.failover.isUncompared(ServerSamples.uuid("db3")))
        for name in ["db2", "db1"] { _ = site.settings.unregister(name) }
        #expect(!site.settings.failover.awaitsClaim && !site.settings.upstream.isStarted)
    }

    @Test func `a named server that lacks transactions of the log catches up first`() throws {
        var site = Site()
        site.view["db1"].facts = nil
        site.set("db2", has: "db1:1-7")
        try site.commit(FailoverDecision(site.view).claim(for: "db2"))
        #expect(try site.advance() == .wait(for: "db2 to catch up"))
        #expect(!site.settings.failover.isUncompared(ServerSamples.uuid("db2")))
    }

    @Test func `a server that returns with more is held, whatever its fence proves, until it is removed`() throws {
        var site = Site()
        site.view["db1"].facts = nil
        try site.commit(FailoverDecision(site.view).claim(for: "db2"))
        #expect(try site.advance() == .perform(.makeWritable, on: "db2"))
        (site.view["db2"].facts!.isReadOnly, site.view["db2"].facts!.waitsForACK) = (false, true)
        site.view["db1"].facts = ServerSamples.facts("db1")
        site.set("db1", has: "db1:1-12")
        #expect(try site.advance() == .perform(.fence, on: "db1"))
        site.restart("db1")
        site.view["db1"].facts?.isOffline = true
        let abandoned = ServerSamples.set("db1:11-12")
        site.view["db1"].evidence.expendable = abandoned
        #expect(try site.advance() == .perform(.cover(abandoned, of: "db2"), on: "db2"))
        let server = try #require(site.settings.failover["db1"])
        #expect(server.isHeldForOwnTransactions && !server.reason.contains("client") && server.unchecked == abandoned)
        #expect(try ClusterSettings(decoding: site.settings.encoded().span.bytes) == site.settings)
        site.view["db1"].facts = nil
        let text =
            "server db1 had 2 transactions that the recovered cluster lacks: \(abandoned), "
            + "committed from 1970-01-01T00:01:00Z to 1970-01-01T00:02:00Z; saved on node n1 in /data/x/*"
        #expect(site.overview.abandonedAlerts.map(\.message) == [text])
        let command =
            "binlog-inspect /data/x/* --schema \(try #require(site.settings.failover["db2"]).url) --gtid \(abandoned) --format sql"
        #expect(site.overview.abandonedAlerts.first?.hint.contains(command) == true)
        _ = site.settings.unregister("db1")
        site.view.settings = site.settings.failover
        #expect(site.overview.abandonedAlerts.isEmpty)
    }

    @Test(arguments: [PrimaryStep.Step.leaving, .closed, .chosen])
    func `a log that ends in a primary change continues with the server that has the clients`(step: PrimaryStep.Step) throws {
        var site = Site { settings in
            _ = settings.leavePrimary(to: "db2", at: 1)
            if step != .leaving { _ = settings.closePrimary(of: 1, because: .request, at: 1) }
            if step == .chosen { _ = settings.choosePrimary("db2", of: 2, at: 1) }
        }
        site.restart("db1")
        site.view["db3"].facts = ServerSamples.facts("db1")
        site.view["db3"].facts?.serverUUID = ServerSamples.uuid("db3")
        site.set("db3", has: "db1:1-10,db3:1")
        _ = try site.advance()
        #expect(site.settings.failover.openPrimary?.name == "db3" && site.settings.failover.epoch == 1_800_000_000)
    }

    @Test func `in maintenance, only an operator lets a primary become writable`() {
        var site = Site { $0.failover.begin(Maintenance(server: "", since: 1, until: 20_000, reason: "upgrade", epoch: 1)) }
        #expect(FailoverDecision(site.view).obstaclesToClaim(for: "db1") == [])
        site.restart("db1")
        #expect(FailoverDecision(site.view).obstaclesToClaim(for: "db1") == ["the cluster is in maintenance"])
    }

    @Test func `a replaced cluster leaves a restarted primary read-only`() {
        var view = ServerSamples.overview().view
        (view["db1"].facts!.isReadOnly, view["db1"].facts!.waitsForACK) = (true, false)
        #expect(FailoverDecision(view).next == .perform(.makeWritable, on: "db1"))
        view.isReplaced = true
        #expect(FailoverDecision(view).next == .wait(for: "nothing, because the cluster was replaced"))
    }
}
