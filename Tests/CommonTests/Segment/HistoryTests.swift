import Testing

@testable import LogFormat

/// The history, and the other controls in the settings.
struct HistoryTests {
    private static func settings() -> ClusterSettings {
        var settings = ClusterSettings(segmentSize: 1 << 20)
        settings.featureLevel = .oldestWritten
        for name in ["db1", "db2"] {
            settings.register(RegisteredServer(name: name, url: "mysql://k@\(name)", sealedPassword: [], serverUUID: name), at: 1)
        }
        return settings
    }

    /// Makes a change as the leader does.
    private static func change(
        _ settings: inout ClusterSettings, at time: UInt64 = 0, by author: String = "", _ body: (inout ClusterSettings) -> Void
    ) {
        let old = settings
        body(&settings)
        settings.recordChanges(since: old, at: time, by: author)
    }

    private static func replacePrimary(in settings: inout ClusterSettings) {
        change(&settings, at: 1000, by: "ann") { _ = $0.leavePrimary(to: "db2", at: 1) }
        change(&settings, at: 1200) { _ = $0.closePrimary(of: 1, because: .request, at: 1) }
        // This leader's clock is behind.
        change(&settings, at: 900) {
            $0.addEvent(HistoryEvent(.chosen, "db2 is chosen", cause: .request))
            _ = $0.choosePrimary("db2", of: 2, at: 1)
        }
        change(&settings, at: 1250) { _ = $0.openPrimary("db2", of: 2, at: 1) }
        change(&settings, at: 2000) { _ = $0.setStanding(.member, of: "db1") }
    }

    private static func member(_ name: String, _ role: Member.Role = .voter, incarnation: UInt64 = 1) -> Member {
        Member(name: name, incarnation: incarnation, role: role, peerAddress: "\(name):1", mysqlAddress: "", adminAddress: "")
    }

    @Test func `the steps of a change have its author and the time since it began`() throws {
        var settings = Self.settings()
        Self.replacePrimary(in: &settings)
        let events = settings.history.events
        #expect(events.map(\.kind) == [.leaving, .closed, .chosen, .promoted, .rejoined] && events.map(\.number) == [1, 2, 3, 4, 5])
        #expect(events.map(\.author) == ["ann", "ann", "ann", "ann", ""] && events.map(\.duration) == [nil, 200, 200, 550, nil])
        #expect(events[0].message == "switchover or manual failover started from db1 to db2")
        #expect(events[3].from == "db1" && events[3].to == "db2" && events[3].epoch == 2)
        #expect(settings.history.awaitingHook.map(\.number) == [2, 4, 5])
        let ends = [
            settings.history.endHook(of: 2), settings.history.endHook(of: 4, failure: "exit code 1"), settings.history.endHook(of: 2),
        ]
        #expect(ends == [true, true, false] && settings.history.awaitingHook.map(\.number) == [5])
        #expect(try ClusterSettings(decoding: settings.encoded().span.bytes) == settings)
    }

    @Test func `an automatic change does not inherit the author of one that was given up`() {
        var settings = Self.settings()
        Self.change(&settings, by: "ann") { _ = $0.leavePrimary(to: "", at: 1) }
        Self.change(&settings) { _ = $0.keepPrimary(at: 1) }
        Self.change(&settings) { _ = $0.closePrimary(of: 1, because: .stuck, at: 1) }
        #expect(settings.history.events.map { "\($0.kind.rawValue) \($0.author)" } == ["leaving ann", "failed ann", "closed "])
    }

    @Test func `each addition survives its encoding`() throws {
        let additions: [(inout ClusterSettings) -> Void] = [
            { ($0.failover.policy.stuckSeconds, $0.failover.policy.enablesEvents) = (30, true) },
            { $0.failover.begin(Maintenance(server: "db2", since: 1, until: 2, reason: "r", author: "a", epoch: 3)) },
            { $0.failover.servers[0].zone = "east" },
            { $0.failover.usersSeen = ["", "app"] },
            { $0.failover.scheduledEvents = ScheduledEvents([.init(database: "shop", name: "purge")], epoch: 1) },
            { $0.failover.importChannels = [ImportChannel(server: "db1", name: "outside", source: "rds:3306", isInterrupted: true)] },
            { _ = $0.closePrimary(of: 1, because: .stuck, at: 1) },
            { _ = $0.adoptPrimary("db2", of: 1, at: 1) },
            { $0.addEvent(HistoryEvent(.init(rawValue: "of a later release"), "m")) },
        ]
        for add in additions {
            var settings = Self.settings()
            add(&settings)
            #expect(try ClusterSettings(decoding: settings.encoded().span.bytes) == settings)
        }
    }

    @Test(arguments: [1, 5000])
    func `the history is bounded in events and in bytes`(length: Int) {
        var settings = Self.settings()
        let text = String(repeating: "ü", count: length)
        for _ in 1...210 { Self.change(&settings, by: text) { $0.addEvent(HistoryEvent(.covered, text)) } }
        let events = settings.history.events
        #expect(events.last?.number == 210 && settings.history.encoded().count <= History.maxBytes)
        #expect(length == 1 ? events.count == 200 : events.count > 50 && events[0].message.hasSuffix("ü…"))
    }

    @Test func `the list of scheduled events is bounded in bytes`() {
        let events = ScheduledEvents((1...5000).map { .init(database: "shop", name: "event\($0)") }, epoch: 1)
        #expect(events.encoded().count <= ScheduledEvents.maxBytes + 28 && events.names.count + Int(events.omittedCount) == 5000)
    }

    @Test func `changes of the members are recorded once`() {
        var settings = Self.settings()
        let last = [Self.member("n1"), Self.member("n2", incarnation: 2), Self.member("n3", .incomingVoter)]
        for members in [
            [Self.member("n1"), Self.member("n2")], [Self.member("n1"), Self.member("n2"), Self.member("n3", .learner)], last, last,
        ] {
            settings.recordMembers(Membership(members: members), at: 1, by: "")
        }
        #expect(
            settings.history.events.map(\.message) == [
                "member n3 was added as a learner at n3:1", "member n2 was removed", "member n2 was added as a voter at n2:1",
                "member n3 is now a voter",
            ])
    }

    @Test func `changes of the upstream, of servers and of maintenance are recorded`() {
        var settings = ClusterSettings(segmentSize: 1 << 20)
        settings.featureLevel = .five
        Self.change(&settings) { ($0.upstream.urls, $0.upstream.isStarted) = (["mysql://k@db0"], false) }
        Self.change(&settings) {
            $0.register(RegisteredServer(name: "db1", url: "mysql://k@db1", sealedPassword: [], serverUUID: ""), at: 1)
        }
        for epoch: UInt64 in [1, 2] {
            Self.change(&settings) { $0.failover.begin(Maintenance(server: "", since: 0, until: 5400, reason: "work", epoch: epoch)) }
        }
        Self.change(&settings) { $0.failover.endMaintenance { _ in true } }
        #expect(
            settings.history.events.map(\.message) == [
                "the upstream was set to mysql://k@db0", "replication from the upstream was stopped",
                "db1 was registered: mysql://k@db1 priority 100",
                "the cluster is in maintenance for 1h30m: work", "maintenance of the cluster ended",
            ])
    }
}
