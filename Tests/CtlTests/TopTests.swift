import ClusterAPI
import Common
import Testing

@testable import Job
@testable import Terminal
@testable import kingbus_ctl

@Suite struct TopTests {
    private static let members = ["n1", "n2", "n3"].map { (name: $0, admin: "\($0):1") }
    private let start = ContinuousClock.now

    private func status(_ node: String, leader: String = "n1", last: Int = 9, term: UInt64 = 3) -> StatusAnswer {
        StatusAnswer(
            node: node, leader: leader, term: term, appliedIndex: 9, executed: "\(SampleStatus.source):1-\(last)", members: Self.members)
    }

    private func replica(lag: UInt64) -> ReplicaStatus {
        ReplicaStatus(
            id: 7, node: "n2", user: "cdc", address: "a", serverID: 2, serverUUID: nil, state: .streaming, sentGTID: nil,
            lagTransactions: lag, lagSeconds: nil)
    }

    private func servers(problems: [String] = []) -> ServersAnswer {
        let servers = (1...3).map { number in
            var server = ServerStatus(
                name: "db\(number)", address: "db\(number):3306", serverUUID: "u\(number)", role: number == 1 ? .primary : .replica,
                standing: .member, priority: 100, version: "8.4.2", readOnly: number != 1, lagSeconds: 0, missingGTIDSet: "",
                surplusGTIDSet: "", reachedBy: ["n1"], problems: number == 1 ? problems : [])
            server.problemCodes = server.problems.map { _ in "task_failed" }
            server.zone = number < 3 ? "east" : nil
            return server
        }
        let primary = PrimaryAnswer(server: "db1", address: "db1:3306", epoch: 2, step: .open)
        var answer = ServersAnswer(servers: servers, primary: primary, automatic: true, waitsFor: nil)
        answer.next = "db2"
        answer.settings = FailoverSettingsAnswer(detectAfter: 5, stuckAfter: nil, maxPerHour: 3, enableEvents: false)
        return answer
    }

    /// The lines of a window of 80 by 24.
    private func screen(_ status: StatusAnswer, _ servers: ServersAnswer) throws -> [String] {
        var picture = ClusterPicture(endpoints: ["http://n1:1"], at: start)
        picture.add(status, from: "http://n1:1", at: start)
        picture.servers = servers
        picture.history = [("closed", "db3 is closed"), ("promoted", "db1 is the primary"), ("rejoined", "db3 replicates again")].map {
            HistoryEventAnswer(number: 1, time: "2026-01-31T10:20:30Z", kind: .init(rawValue: $0), message: $1, epoch: 2)
        }
        return TopText(view: try #require(picture.view(at: start)), palette: Palette(isOn: false)).lines(columns: 80, rows: 24)
    }

    @Test func `servers, the next primary, the history and a replica that has gone fit into 80 by 24, beside 200 replicas`() throws {
        var answer = status("n1")
        var lost = replica(lag: 0)
        lost.name = "reports\u{1b}[2J" + String(repeating: "x", count: 200)
        answer.replicas = Array(repeating: replica(lag: 0), count: 200)
        answer.goneReplicas = [GoneReplica(lost, lastSeen: "2026-01-31T10:20:30Z")]
        let lines = try screen(answer, servers())
        #expect(lines.count == 24 && lines.allSatisfy { $0.count <= 80 && !$0.contains("\u{1b}") }, "\(lines)")
        #expect(lines.contains("failover  db2 is next; automatic after 5 s"))
        #expect(lines.contains("db2     replica  0 s  0 transactions  8.4.2    100       east  db2:3306"))
        #expect(lines.contains("changed   2026-01-31T10:20:30Z: db1 is the primary"))
        #expect(lines[18].wholeMatch(of: /reports.*x… +n2 +gone +since 2026-01-31T10:20:30Z/) != nil && lines[19] == "… 200 more lines")
        #expect(lines[22] == "2026-01-31T10:20:30Z  db3 replicates again")
    }

    @Test func `an upstream that is stopped for a change of the primary is not to be started by a person`() throws {
        var answer = status("n1")
        (answer.upstream.state, answer.upstream.host) = (.stopped, "db1")
        #expect(try screen(answer, servers()).contains { $0.contains("upstream start") })
        answer.alerts = [AlertAnswer(code: "no_primary", message: "there is no primary", hint: "")]
        #expect(try !screen(answer, servers()).contains { $0.contains("upstream start") })
    }

    @Test func `maintenance and alerts take the place of replicas, not of members and servers`() throws {
        var (answer, servers) = (status("n1"), servers())
        answer.maintenance = [nil, "db3"].map {
            MaintenanceStatus(server: $0, since: "", until: "noon", secondsLeft: 5400, reason: "new disks", by: nil)
        }
        answer.alerts = Array(repeating: AlertAnswer(code: "disk_space", message: "the disk is full", hint: "Free space."), count: 2)
        answer.replicas = [replica(lag: 0)]
        (servers.next, servers.paused) = (nil, "the cluster is in maintenance")
        let lines = try screen(answer, servers)
        #expect(lines.contains("failover  no candidate; paused: the cluster is in maintenance"), "\(lines)")
        for name in ["the cluster", "db3"] { #expect(lines.contains("\(name) is in maintenance until noon (1h30m): new disks")) }
        #expect(lines.count { $0.starts(with: /(n|db)[1-3]\s\s/) } == 6 && lines.count <= 24 && !lines.contains { $0.hasPrefix("REPLICA") })
    }

    @Test func `all members are asked, also those that were not named`() {
        var picture = ClusterPicture(endpoints: ["http://n2:1"], at: start)
        #expect(picture.view(at: start) == nil)
        picture.add(status("n2"), from: "http://n2:1", at: start)
        #expect(picture.endpoints == ["http://n2:1", "http://n1:1", "http://n3:1"])
    }

    @Test func `a node that is killed or silent is unreachable within two seconds, and the others are still shown`() throws {
        var picture = ClusterPicture(endpoints: Self.members.map { "http://\($0.admin)" }, at: start)
        for member in Self.members { picture.add(status(member.name), from: "http://\(member.admin)", at: start) }
        let before = try #require(picture.view(at: start))
        #expect(before.status.members.allSatisfy(\.reachable) && before.outcome == .success)
        // n1 leads and is killed. n3 is frozen.
        picture.add(ToolError(.unreachable, "http://n1:1 (Connection refused)"), from: "http://n1:1")
        picture.add(status("n2"), from: "http://n2:1", at: start + .seconds(2))
        let view = try #require(picture.view(at: start + .seconds(2)))
        #expect(view.status.node == "n2")
        #expect(view.status.members.map(\.reachable) == [false, true, false])
        #expect(view.status.alerts.first?.message.hasPrefix("member n1 does not respond: http://n1:1 (Connection refused)") == true)
        #expect(view.outcome == .degraded)
        let lines = TopText(view: view, palette: Palette(isOn: false)).lines()
        #expect(lines.contains { $0.wholeMatch(of: /n1 +- +unreachable +- +- +- .*/) != nil })
    }

    @Test func `if no node answers any more, the last answer is not shown as the state of the cluster`() throws {
        var answer = status("n2")
        answer.replicas = [replica(lag: 0)]
        var picture = ClusterPicture(endpoints: ["http://proxy:1"], at: start)
        picture.add(answer, from: "http://proxy:1", at: start)
        let view = try #require(picture.view(at: start + .seconds(30)))
        let lines = TopText(view: view, palette: Palette(isOn: false)).lines()
        #expect(lines[0] == "cluster c: no node has responded for 30 s" && view.outcome == .degraded)
        #expect(lines.count == 6 && lines.suffix(3).allSatisfy { $0.contains(" unreachable ") }, "\(lines)")
    }

    @Test func `a member that sends no reports, or whose disk stands still, is marked before there is an alert`() throws {
        var answer = status("n1")
        answer.members[1].silentSeconds = 1.6
        answer.members[2].diskStalledSeconds = 0.6
        var picture = ClusterPicture(endpoints: ["http://n1:1"], at: start)
        picture.add(answer, from: "http://n1:1", at: start)
        let lines = TopText(view: try #require(picture.view(at: start)), palette: Palette(isOn: false)).lines()
        #expect(lines.first { $0.hasPrefix("n1 ") }?.contains(" reachable ") == true)
        #expect(lines.first { $0.hasPrefix("n2 ") }?.contains(" no report for 2 s ") == true)
        #expect(lines.first { $0.hasPrefix("n3 ") }?.contains(" disk stalled for 1 s ") == true)
    }

    @Test func `the leader's answer counts, and after an election that of the new one`() throws {
        var picture = ClusterPicture(endpoints: ["http://n1:1", "http://n2:1"], at: start)
        picture.add(status("n2"), from: "http://n2:1", at: start)
        picture.add(status("n1"), from: "http://n1:1", at: start)
        #expect(picture.mainEndpoint(at: start) == "http://n1:1")
        picture.add(status("n2", leader: "n2", term: 4), from: "http://n2:1", at: start)
        #expect(picture.mainEndpoint(at: start) == "http://n2:1")
    }

    @Test func `rates come from two answers`() throws {
        var picture = ClusterPicture(endpoints: ["http://n2:1"], at: start)
        for (second, last, lag) in [(0, 10, UInt64(4)), (2, 30, 14)] {
            var answer = status("n2", last: last)
            answer.replicas = [replica(lag: lag)]
            picture.add(answer, from: "http://n2:1", at: start + .seconds(second))
        }
        var consumer = ConsumerStatus(
            name: "cdc", state: .held, connected: true, holdBytes: 1, neededIndex: 1, behindBytes: 2048, expandCompressed: false)
        consumer.lagTransactions = 14
        picture.consumers = [consumer]
        picture.servers = servers(problems: ["run kingbus-ctl failover"])
        let view = try #require(picture.view(at: start + .seconds(2)))
        #expect(view.transactionsPerSecond == 10)
        #expect(view.replicaRates == ["n2/7": 5])
        let lines = TopText(view: view, palette: Palette(isOn: false)).lines()
        #expect(lines.contains("log       committed to 9, 10 transactions/s"))
        #expect(lines.contains("cdc       held   yes        14 transactions  2.0 KiB   5 transactions/s"))
        #expect(lines.contains("db1: run kingbus-ctl failover"))
        var named = TopText(view: view, palette: Palette(isOn: false))
        named.cluster = "shop"
        #expect(named.lines().contains("db1: run kingbus-ctl -c shop failover"))
        #expect(lines.contains("cdc@a    n2    streaming  14 transactions  5 transactions/s"))
        let json = String(decoding: try JSON.encode(view), as: UTF8.self)
        #expect(json.contains(#""replica_transactions_per_second":{"n2\/7":5}"#) && json.contains(#""transactions_per_second":10"#))
    }

    @Test func `nothing is erased at the last letter of a full line`() {
        let size = TerminalSize(columns: 3, rows: 2)
        #expect(LiveScreen.frame(["ab", "\u{1b}[31mabc\u{1b}[0m"], in: size) == "\u{1b}[Hab\u{1b}[K\r\n\u{1b}[31mabc\u{1b}[0m")
        #expect(LiveScreen.frame(["abcd"], in: size) == "\u{1b}[Habc\r\n\u{1b}[J")
    }

    @Test func `a small window shows the most important parts`() {
        let sections = [["a", "b"], ["MEMBER", "n1"], ["REPLICA", "1", "2", "3", "4"]]
        #expect(TopText.fitted(sections, rows: 11) == ["a", "b", "", "MEMBER", "n1", "", "REPLICA", "1", "2", "3", "4"])
        #expect(TopText.fitted(sections, rows: 10) == ["a", "b", "", "MEMBER", "n1", "", "REPLICA", "1", "2", "… 2 more lines"])
        #expect(TopText.fitted(sections, rows: 4) == ["a", "b", "", "MEMBER"])
        #expect(Wording.wrapped("one two three", columns: 8, first: "  ") == ["  one", "  two", "  three"])
        #expect(LiveScreen.truncated("\u{1b}[31mdegraded\u{1b}[0m", to: 3) == "\u{1b}[31mdeg\u{1b}[0m")
    }
}
