import Common
import LogFormat
import MySQLClient
import Testing

@testable import NodeFailover
@testable import NodeStatus

/// What the leader does next, for each step of a failover.
struct FailoverDecisionTests {
    private static let uuids = ["db1": "00000000-0000-0000-0000-0000000000a1", "db2": "00000000-0000-0000-0000-0000000000a2"]

    private static func set(_ text: String) -> GTIDSet {
        var text = text
        for (name, uuid) in uuids { text = text.replacing(name, with: uuid) }
        return try! GTIDSet(parsing: text)
    }

    /// Two servers; db1 is the primary. The log has ten transactions of it, and so have both servers.
    private static func view(_ change: (inout ClusterSettings) -> Void = { _ in }) -> FailoverDecision.View {
        var settings = ClusterSettings(segmentSize: 1 << 20)
        for (name, uuid) in uuids.sorted(by: { $0.key < $1.key }) {
            settings.register(RegisteredServer(name: name, url: "mysql://k@\(name)", sealedPassword: [], serverUUID: uuid), at: 1)
        }
        settings.failover.isAutomatic = true
        change(&settings)
        var view = FailoverDecision.View(settings: settings.failover, log: set("db1:1-10"), required: set("db1:1-10"))
        for (name, uuid) in uuids {
            var facts = ObservedServer()
            facts.serverUUID = uuid
            facts.executed = view.log
            (facts.isReadOnly, facts.isSuperReadOnly, facts.waitsForACK) = name == "db1" ? (false, false, true) : (true, true, false)
            var channel = ReplicationChannel()
            (channel.isReceiving, channel.isApplying) = (name != "db1", name != "db1")
            facts.channels = [channel]
            view[name].facts = facts
        }
        view.address = HostPort(host: "n1", port: 3307)
        view.now = 10_000
        return view
    }

    private static func next(_ view: FailoverDecision.View, _ change: (inout FailoverDecision.View) -> Void = { _ in })
        -> FailoverDecision.Action
    {
        var view = view
        change(&view)
        for name in view.allFacts.keys { view[name].facts?.checkRequirements() }
        return FailoverDecision(view).next
    }

    private static func closed(_ settings: inout ClusterSettings) { _ = settings.closePrimary(of: 1, because: .silence, at: 1) }

    private static func chosen(_ settings: inout ClusterSettings) {
        closed(&settings)
        _ = settings.choosePrimary("db2", of: 2, at: 1)
    }

    private static func opened(_ settings: inout ClusterSettings) {
        chosen(&settings)
        _ = settings.openPrimary("db2", of: 2, at: 1)
    }

    // MARK: - The present primary

    @Test func `a primary that works is left alone`() { #expect(Self.next(Self.view()) == .idle) }

    @Test func `a primary is closed if a majority gets no answer, and not before`() {
        let view = Self.view()
        #expect(Self.next(view) { $0["db1"].facts = nil } == .idle)
        #expect(
            Self.next(view) {
                $0["db1"].facts = nil
                $0.isPrimaryUnreachable = true
            } == .change(.stopAcknowledging(.silence)))
    }

    @Test(arguments: ["automatic is off", "three changes in an hour", "no other server answers", "the other one has an error"])
    func `a silent primary stays if`(reason: String) {
        var view = Self.view { settings in
            if reason == "automatic is off" { settings.failover.isAutomatic = false }
            guard reason == "three changes in an hour" else { return }
            for epoch in [1, 2, 3] as [UInt64] {
                _ = settings.closePrimary(of: epoch, because: .silence, at: 9000)
                _ = settings.choosePrimary("db1", of: epoch + 1, at: 9000)
                _ = settings.openPrimary("db1", of: epoch + 1, at: 9000)
            }
        }
        view["db1"].facts = nil
        view.isPrimaryUnreachable = true
        if reason == "no other server answers" { view["db2"].facts = nil }
        if reason == "the other one has an error" {
            view["db2"].facts?.channels[0].isApplying = false
            view["db2"].facts?.channels[0].applierError = "duplicate key"
        }
        #expect(Self.next(view) == (reason.contains("other") ? .wait(for: "a server that can be promoted") : .idle))
    }

    @Test func `a primary that has restarted is opened again once the log has everything of it`() {
        var view = Self.view()
        (view["db1"].facts!.isReadOnly, view["db1"].facts!.waitsForACK) = (true, false)
        #expect(Self.next(view) == .perform(.makeWritable, on: "db1"))
        #expect(Self.next(view) { $0["db1"].facts!.channels[0].isReceiving = true } == .perform(.stopReplication, on: "db1"))
        #expect(Self.next(view) { $0["db1"].facts!.executed = Self.set("db1:1-11") } == .wait(for: "the last transactions of db1"))
        // It would use the GTID of the lost transaction again.
        #expect(Self.next(view) { $0["db1"].facts!.executed = Self.set("db1:1-9") } == .change(.stopAcknowledging(.loss)))
    }

    @Test func `a primary that has lost transactions gets them back in place if no other server may take over`() {
        var view = Self.view { $0.failover.isAutomatic = false }
        (view["db1"].facts!.isReadOnly, view["db1"].facts!.waitsForACK) = (true, false)
        view["db1"].facts!.executed = Self.set("db1:1-9")
        // It may have replicated by itself, and the lost transactions would come after later ones.
        #expect(Self.next(view) == .wait(for: "an operator to promote another server: db1 has lost transactions"))
        view["db1"].facts!.variables["skip_replica_start"] = "ON"
        #expect(Self.next(view) == .perform(.replicate(recovering: Self.set("db1:10")), on: "db1"))
        // If it waits for ACKs from its start on, it would apply nothing.
        let waiting = Self.next(view) { ($0["db1"].facts!.waitsForACK, $0["db1"].facts!.hasSavedSwitch) = (true, true) }
        #expect(waiting == .perform(.fence, on: "db1"))
        // Now it replicates, and the cluster still refuses to pull from it.
        view["db1"].facts!.executed = Self.set("db1:1-10")
        view["db1"].facts!.channels[0].isReceiving = true
        #expect(Self.next(view) == .perform(.stopReplication, on: "db1"))
        view["db1"].facts!.channels[0].isReceiving = false
        view.isBarred = true
        #expect(Self.next(view) == .change(.unbar(serverUUID: Self.uuids["db1"]!)))
        view.isBarred = false
        #expect(Self.next(view) == .perform(.makeWritable, on: "db1"))
        // The entry that bars it may come late.
        view = Self.view()
        view.isBarred = true
        #expect(Self.next(view) == .change(.unbar(serverUUID: Self.uuids["db1"]!)))
        // A person has let clients write there, so it has other transactions under the lost GTIDs.
        #expect(Self.next(view) { $0["db1"].facts!.waitsForACK = false } == .idle)
        // The same after Kingbus has given up a planned change there, which makes clients wait for ACKs.
        #expect(Self.next(view) { $0["db1"].facts!.executed = Self.set("db1:1-11") } == .idle)
        view["db1"].facts!.executed = Self.set("db1:1-9")
        #expect(Self.next(view) == .idle)
    }

    @Test func `a server that was barred for its loss is pulled from again, and others stay barred`() {
        var settings = ClusterSettings(segmentSize: 1 << 20)
        settings.register(RegisteredServer(name: "db1", url: "mysql://k@db1", sealedPassword: [], serverUUID: "u1"), at: 1)
        settings.upstream.blocks = [("u1", "errant"), ("u2", "errant"), ("u3", "other_transactions")].map {
            UpstreamBlock(serverUUID: $0, code: $1, message: "", hint: "", gtids: GTIDSet())
        }
        let version = settings.upstream.version
        let change = FailoverDecision.Change.unbar(serverUUID: "u1")
        let isApplied = change.apply(to: &settings, epoch: 1, at: 2)
        #expect(isApplied && settings.upstream.blocks.map(\.serverUUID) == ["u2", "u3"] && settings.upstream.version == version + 1)
        let isAppliedAgain = change.apply(to: &settings, epoch: 1, at: 2)
        // Another history under the same GTIDs is not a loss.
        let isOtherHistory = FailoverDecision.Change.unbar(serverUUID: "u3").apply(to: &settings, epoch: 1, at: 2)
        #expect(!isAppliedAgain && !isOtherHistory)
    }

    @Test func `a primary whose commits may be missing in the cluster is only left by force`() {
        var view = Self.view()
        view["db1"].facts = nil
        view.isPrimaryUnreachable = true
        view.lossRisk = "another semi-synchronous replica is connected"
        #expect(Self.next(view) == .idle)
        var requested = Self.view { _ = $0.leavePrimary(to: "", at: 1) }
        (requested["db1"].facts, requested.isPrimaryUnreachable, requested.lossRisk) = (nil, true, view.lossRisk)
        #expect(Self.next(requested) == .wait(for: "db1"))
    }

    @Test func `settings for the next start that somebody has changed are set again`() {
        var view = Self.view()
        view.isReadingBinlog = true
        #expect(Self.next(view) == .idle)
        let saved = ["super_read_only": "ON", "skip_replica_start": "ON", "rpl_semi_sync_source_enabled": "OFF"]
        #expect(Self.next(view) { $0["db1"].facts!.persisted = saved } == .idle)
        for persisted in [[:], saved.merging(["read_only": "OFF"]) { $1 }] {
            view["db1"].facts!.persisted = persisted
            #expect(Self.next(view) == .perform(.restorePrimary, on: "db1"))
        }
        #expect(Self.next(view) { $0["db1"].justRanOptionalTask = true } == .idle)
    }

    @Test func `a primary that a person has made read-only stays so`() {
        #expect(Self.next(Self.view()) { $0["db1"].facts!.isReadOnly = true } == .idle)
    }

    @Test func `a primary that has restarted is opened, also if it waits for ACKs from its start on`() {
        for startedWaiting in [false, true] {
            let action = Self.next(Self.view()) {
                $0["db1"].facts!.isReadOnly = true
                ($0["db1"].facts!.waitsForACK, $0["db1"].facts!.hasSavedSwitch) = (startedWaiting, startedWaiting)
            }
            #expect(action == .perform(.makeWritable, on: "db1"))
        }
    }

    @Test func `semi-synchronous replication that a person has switched off is switched on again once Kingbus is connected`() {
        let view = Self.view()
        #expect(Self.next(view) { $0["db1"].facts!.waitsForACK = false } == .idle)
        #expect(
            Self.next(view) {
                $0["db1"].facts!.waitsForACK = false
                $0.isReadingBinlog = true
            } == .perform(.restoreSemiSync, on: "db1"))
    }

    // MARK: - A planned change

    @Test func `a planned change makes the primary read-only, waits for everything, and closes it`() {
        var view = Self.view { _ = $0.leavePrimary(to: "db2", at: 1) }
        view.isOwnStep = true
        #expect(Self.next(view) == .perform(.makeReadOnly, on: "db1"))
        (view["db1"].facts!.isReadOnly, view["db1"].facts!.isSuperReadOnly) = (true, true)
        #expect(Self.next(view) == .change(.stopAcknowledging(.request)))
        #expect(Self.next(view) { $0["db2"].facts!.executed = Self.set("db1:1-9") } == .wait(for: "db2 to catch up"))
        #expect(Self.next(view) { $0["db1"].facts!.executed = Self.set("db1:1-11") } == .wait(for: "the last transactions of db1"))
    }

    @Test(arguments: ["another leader began it", "it takes too long", "the primary cannot be made read-only"])
    func `a planned change is given up, and the primary opened again, if`(reason: String) {
        var view = Self.view { _ = $0.leavePrimary(to: "db2", at: 1) }
        view.isOwnStep = reason != "another leader began it"
        if reason == "it takes too long" { view.stepAge = 6 }
        if reason == "the primary cannot be made read-only" { view["db1"].isBackingOff = true }
        // The statement of a leader of release 0.5.0 may still wait at the server.
        view.stepAge = 13
        #expect(Self.next(view) == .change(.abortSwitchover))
        #expect(Self.next(view) { $0["db1"].facts!.isReadOnly = true } == .perform(.makeWritable, on: "db1"))
    }

    @Test func `writers wait for the server that the person has named, and not for another one`() {
        var view = Self.threeServers { _ = $0.leavePrimary(to: "db3", at: 1) }
        view.isOwnStep = true
        (view["db1"].facts!.isReadOnly, view["db1"].facts!.isSuperReadOnly) = (true, true)
        #expect(Self.next(view) == .change(.stopAcknowledging(.request)))
        view["db3"].facts!.executed = ServerSamples.set("db1:1-9")
        #expect(Self.next(view) == .wait(for: "db3 to catch up"))
        view["db3"].facts = nil
        #expect(Self.next(view) == .wait(for: "db3, which cannot be promoted now (it does not respond)"))
        view.stepAge = 6
        #expect(Self.next(view) == .perform(.makeWritable, on: "db1"))
    }

    // MARK: - The next primary

    private static func threeServers(_ change: (inout ClusterSettings) -> Void = { _ in }) -> FailoverDecision.View {
        ServerSamples.overview(change).view
    }

    @Test func `a server that others may not be able to replicate from comes last`() {
        var view = Self.threeServers { settings in
            var server = settings.failover["db2"]!
            server.priority = 200
            settings.register(server, at: 1)
        }
        func candidates() -> [String] { FailoverDecision(view).candidates(besides: ["db1"]) }
        #expect(candidates() == ["db2", "db3"])
        view["db2"].facts!.version = "9.8.0"
        #expect(candidates() == ["db3", "db2"])
        // In the last step of an upgrade, both are newer than the primary.
        view["db3"].facts!.version = "9.8.1"
        #expect(candidates() == ["db2", "db3"])
    }

    @Test func `a candidate whose applier somebody has stopped is started, and one with an error is replaced`() {
        var view = Self.threeServers { settings in
            _ = settings.closePrimary(of: 1, because: .silence, at: 1)
            _ = settings.choosePrimary("db2", of: 2, at: 1)
        }
        view["db1"].facts = nil
        view.address = HostPort(host: "n1", port: 3307)
        view["db2"].facts!.executed = ServerSamples.set("db1:1-9")
        view["db2"].facts!.channels[0].source = view.address!
        view.stepAge = 1
        #expect(Self.next(view) == .wait(for: "db2 to catch up"))
        view["db2"].facts!.channels[0].isApplying = false
        #expect(Self.next(view) == .perform(.receive(from: view.address!), on: "db2"))
        view["db2"].facts!.channels[0].applierError = "duplicate key"
        #expect(Self.next(view) == .wait(for: "db2 to catch up"))
        view.stepAge = ChoiceRules.timeout
        #expect(Self.next(view) == .change(.choose("db3")))
        // The other one may have lost its source together with the primary. It gets a new one when it is chosen.
        view["db3"].facts!.executed = ServerSamples.set("db1:1-9")
        #expect(Self.next(view) == .change(.choose("db3")))
        view["db2"].facts!.channels[0].applierError = ""
        view["db2"].facts!.channels[0].isApplying = true
        #expect(Self.next(view) == .wait(for: "db2 to catch up"))
    }

    @Test func `a candidate that fails before it is open is replaced, and one that fails later is followed by a new failover`() {
        var view = Self.threeServers { settings in
            settings.failover.isAutomatic = true
            _ = settings.closePrimary(of: 1, because: .silence, at: 1)
            _ = settings.choosePrimary("db2", of: 2, at: 1)
        }
        (view["db1"].facts, view["db2"].facts) = (nil, nil)
        #expect(Self.next(view) == .wait(for: "db2"))
        #expect(Self.next(view) { $0.stepAge = ChoiceRules.timeout } == .change(.choose("db3")))
        var settings = ServerSamples.settings { $0.failover.isAutomatic = true }
        _ = settings.closePrimary(of: 1, because: .silence, at: 1)
        _ = settings.choosePrimary("db2", of: 2, at: 1)
        _ = settings.openPrimary("db2", of: 2, at: 1)
        view.settings = settings.failover
        #expect(Self.next(view) == .idle)
        #expect(Self.next(view) { $0.isPrimaryUnreachable = true } == .change(.stopAcknowledging(.silence)))
    }

    // MARK: - A new leader

    struct LastStep: Sendable, CustomTestStringConvertible {
        var name: String
        var change: @Sendable (inout ClusterSettings) -> Void
        var seen: @Sendable (inout FailoverDecision.View) -> Void = { _ in }
        var next: FailoverDecision.Action

        var testDescription: String { name }
    }

    /// db1 is back, without clients. db2 has everything, and is read-only.
    private static let isFenced: @Sendable (inout FailoverDecision.View) -> Void = { view in
        (view["db1"].facts!.isReadOnly, view["db1"].facts!.waitsForACK) = (true, false)
    }

    @Test(arguments: [
        LastStep(
            name: "leaving", change: { _ = $0.leavePrimary(to: "db2", at: 1) }, seen: { $0["db1"].facts!.isReadOnly = true },
            next: .perform(.makeWritable, on: "db1")),
        LastStep(name: "closed", change: closed, seen: { $0["db1"].facts = nil }, next: .change(.choose("db2"))),
        LastStep(name: "chosen", change: chosen, seen: { $0["db1"].facts = nil }, next: .perform(.stopReplication, on: "db2")),
        LastStep(
            name: "open", change: opened,
            seen: { view in
                view["db1"].facts = nil
                view["db2"].facts!.channels[0] = ReplicationChannel()
            }, next: .perform(.makeWritable, on: "db2")),
        LastStep(
            name: "fenced",
            change: { settings in
                opened(&settings)
                _ = settings.setStanding(.fenced, of: "db1")
            }, seen: { $0["db2"].facts = nil }, next: .perform(.fence, on: "db1")),
        LastStep(
            name: "undoing",
            change: { settings in
                opened(&settings)
                _ = settings.setStanding(.undoing, of: "db1")
            },
            seen: { view in
                isFenced(&view)
                view["db2"].facts = nil
                (view["db1"].facts!.executed, view["db1"].facts!.isOffline) = (set("db1:1-11"), true)
            }, next: .perform(.rollBack(set("db1:11")), on: "db1")),
        LastStep(
            name: "undone",
            change: { settings in
                opened(&settings)
                _ = settings.setStanding(.undone, of: "db1", surplus: set("db1:11"))
            },
            seen: { view in
                isFenced(&view)
                (view["db1"].facts!.executed, view["db1"].facts!.isOffline) = (set("db1:1-11"), true)
                (view["db2"].facts!.isReadOnly, view["db2"].facts!.waitsForACK) = (false, true)
                view["db2"].facts!.channels[0] = ReplicationChannel()
                view.isReadingBinlog = true
            }, next: .perform(.cover(set("db1:11"), of: "db1"), on: "db2")),
    ])
    func `a new leader continues after each step that it finds in the log`(last: LastStep) {
        #expect(Self.next(Self.view(last.change), last.seen) == last.next)
    }

    @Test func `what people see follows each decision`() {
        #expect(FailoverDecision.Action.wait(for: "db2").waitsFor == "db2")
        #expect(FailoverDecision.Action.change(.choose("db2")).waitsFor == "")
        let undo = FailoverDecision.Action.perform(.rollBack(Self.set("db1:11-13")), on: "db1")
        #expect(undo.waitsFor == "db1 to roll back 3 errant transactions")
    }

    @Test func `the next primary is opened only with everything, and after it has stopped to replicate`() {
        var view = Self.view(Self.chosen)
        view["db1"].facts = nil
        #expect(Self.next(view) == .perform(.stopReplication, on: "db2"))
        view["db2"].facts!.channels[0] = ReplicationChannel()
        #expect(Self.next(view) == .change(.promote("db2")))
        view["db2"].facts!.executed = Self.set("db1:1-9")
        #expect(Self.next(view) == .wait(for: "db2 to catch up"))
        #expect(Self.next(view) { $0["db2"].facts!.waitsForACK = true } == .perform(.fence, on: "db2"))
        view.stepAge = 1
        #expect(Self.next(view) == .perform(.receive(from: HostPort(host: "n1", port: 3307)), on: "db2"))
    }

    @Test func `a server with transactions of its own never becomes the primary`() {
        var view = Self.view(Self.closed)
        view["db1"].facts = nil
        #expect(Self.next(view) == .change(.choose("db2")))
        view["db2"].facts!.executed = Self.set("db1:1-10,db2:1")
        #expect(
            Self.next(view) == .perform(.examine(Self.set("db2:1"), unprovedReason: "a client wrote directly to this replica"), on: "db2"))
        view["db2"].evidence = .init(reasonToHold: "they change rows")
        #expect(Self.next(view) == .wait(for: "a server that can be promoted"))
    }

    @Test func `a former primary that is back without a surplus can become the primary again`() {
        var view = Self.view(Self.closed)
        view["db2"].facts = nil
        #expect(Self.next(view) == .change(.standing(.fenced, of: "db1")))
        (view["db1"].facts!.isReadOnly, view["db1"].facts!.waitsForACK) = (true, false)
        #expect(Self.next(view) == .change(.choose("db1")))
    }

    // MARK: - The former primary

    @Test func `a former primary is fenced, undone, and replicates after its GTIDs are covered`() {
        var settings = ClusterSettings(segmentSize: 0)
        func view(_ change: (inout ObservedServer) -> Void) -> FailoverDecision.View {
            var view = Self.view {
                Self.opened(&$0)
                if let standing = settings.failover["db1"]?.standing, standing != .member {
                    _ = $0.setStanding(standing, of: "db1", surplus: standing == .undone ? Self.set("db1:11") : GTIDSet())
                }
                settings = $0
            }
            (view["db2"].facts!.isReadOnly, view["db2"].facts!.waitsForACK) = (false, true)
            view["db2"].facts!.channels[0] = ReplicationChannel()
            view["db1"].facts!.executed = Self.set("db1:1-11")
            change(&view["db1"].facts!)
            view.isReadingBinlog = true
            view["db1"].evidence = .init(expendable: Self.set("db1:11"))
            return view
        }
        #expect(Self.next(view { _ in }) == .change(.standing(.fenced, of: "db1")))
        _ = settings.setStanding(.fenced, of: "db1")
        #expect(Self.next(view { _ in }) == .perform(.fence, on: "db1"))
        let fence: (inout ObservedServer) -> Void = { ($0.isReadOnly, $0.waitsForACK, $0.isOffline) = (true, false, true) }
        #expect(Self.next(view(fence)) == .change(.standing(.undoing, of: "db1", reason: "\(Self.set("db1:11"))")))
        _ = settings.setStanding(.undoing, of: "db1")
        #expect(Self.next(view(fence)) == .perform(.rollBack(Self.set("db1:11")), on: "db1"))
        _ = settings.setStanding(.undone, of: "db1", surplus: Self.set("db1:11"))
        #expect(Self.next(view(fence)) == .perform(.cover(Self.set("db1:11"), of: "db1"), on: "db2"))
        var last = view(fence)
        last.log = Self.set("db1:1-11")
        last.required = last.log
        #expect(Self.next(last) == .perform(.replicate(recovering: GTIDSet()), on: "db1"))
        (last["db1"].facts!.channels[0].isReceiving, last["db1"].facts!.isOffline) = (true, false)
        #expect(Self.next(last) == .change(.standing(.member, of: "db1")))
    }

    @Test func `a former primary gets back what it has lost before it is a member again`() {
        var view = Self.view(Self.opened)
        (view["db2"].facts!.isReadOnly, view["db2"].facts!.waitsForACK) = (false, true)
        view["db2"].facts!.channels[0] = ReplicationChannel()
        (view["db1"].facts!.isReadOnly, view["db1"].facts!.waitsForACK, view["db1"].facts!.executed) = (true, false, Self.set("db1:1-8"))
        view["db1"].facts!.variables["skip_replica_start"] = "ON"
        view["db1"].facts!.isOffline = true
        let recoverLostTransactions = FailoverDecision.Action.perform(.replicate(recovering: Self.set("db1:9-10")), on: "db1")
        #expect(Self.next(view) == recoverLostTransactions)
        // A new leader that has not applied the whole log yet must decide again. Otherwise the server would never get the last one.
        #expect(Self.next(view) { ($0.log, $0.required) = (Self.set("db1:1-9"), Self.set("db1:1-9")) } != recoverLostTransactions)
        // A leader has died while the server had another server_id.
        (view["db1"].facts!.channels[0].isReceiving, view["db1"].facts!.isOffline) = (true, false)
        view["db1"].facts!.serverID = BorrowedServerID.range.lowerBound
        #expect(Self.next(view) == recoverLostTransactions)
        view["db1"].facts!.executed = view.log
        #expect(Self.next(view) == .change(.standing(.member, of: "db1")))
        // Somebody has started its replication too early, so it may have later transactions.
        (view["db1"].facts!.serverID, view["db1"].facts!.executed) = (7, Self.set("db1:1-8"))
        guard case .change(.standing(.held, of: "db1", _, let reason, _)) = FailoverDecision(view).next else {
            Issue.record("it is not held")
            return
        }
        #expect(reason.contains("\(Self.set("db1:9-10"))"))
    }

    @Test func `a former primary waits for a person if it has lost transactions that it cannot get back`() {
        var view = Self.view {
            Self.opened(&$0)
            _ = $0.setStanding(.fenced, of: "db1")
        }
        (view["db2"].facts!.isReadOnly, view["db2"].facts!.waitsForACK) = (false, true)
        view["db2"].facts!.channels[0] = ReplicationChannel()
        (view["db1"].facts!.isReadOnly, view["db1"].facts!.waitsForACK, view["db1"].facts!.isOffline) = (true, false, true)
        func isHeld(_ change: (inout ObservedServer) -> Void) -> Bool {
            var view = view
            change(&view["db1"].facts!)
            if case .change(.standing(.held, of: "db1", _, _, _)) = FailoverDecision(view).next { return true }
            return false
        }
        #expect(!isHeld { _ in })
        #expect(isHeld { $0.executed = Self.set("db1:1-9") })
    }
}
