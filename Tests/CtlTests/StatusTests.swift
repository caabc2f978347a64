import ClusterAPI
import Common
import LogFormat
import Testing

@testable import Job
@testable import kingbus_ctl

/// The status of a healthy cluster as JSON, with changes.
enum SampleStatus {
    static let source = "3e11fa47-71ca-11e1-9e33-c80aa9429562"

    static func json(
        leader: String = "\"n1\"", reachable: Bool = true, upstream: String = upstream(), alerts: String = "",
        replicas: String = replica(lag: "0")
    ) -> [UInt8] {
        Array(
            """
            {"version":"0.8.0","feature_level":2,"cluster_id":"c","node":"n1","leader":\(leader),"term":3,"commit_index":42,"applied_index":42,
             "server_id":1,"server_uuid":"\(source)","executed_gtid_set":"\(source):1-23","purged_gtid_set":"","alerts":[\(alerts)],
             "members":[{"name":"n1","role":"leader","reachable":\(reachable),"match_index":42,"applied_index":42,
                         "peer":"127.0.0.1:7707","mysql":"127.0.0.1:3307","admin":"127.0.0.1:8707","disk_free_bytes":1073741824,
                         "version":"0.8.0","feature_level":2}],
             "upstream":\(upstream),"replicas":[\(replicas)],"gone_replicas":[],"refused":[],"maintenance":[],
             "something_new":{"later":true}}
            """.utf8)
    }

    static func upstream(state: String = "running", host: String = "\"db1\"", reason: String = "null") -> String {
        """
        {"state":"\(state)","host":\(host),"port":3306,"reason":\(reason),"semi_sync":true,"missing_gtid_set":"","errant_gtid_set":"",
         "lag_bytes":2048,"lag_seconds":0.5}
        """
    }

    static func replica(lag: String) -> String {
        """
        {"id":7,"node":"n1","user":"repl","address":"127.0.0.1:5555","server_id":2,"server_uuid":"\(source)","state":"streaming",
         "sent_gtid":"\(source):23","lag_transactions":\(lag),"lag_seconds":0}
        """
    }

    static func status(_ json: [UInt8]) throws -> StatusAnswer { try JSON.decode(StatusAnswer.self, from: json) }
}

@Suite struct StatusTests {
    @Test("a cluster with a leader, reachable members, a running upstream and no alerts is healthy")
    func healthy() throws {
        #expect(try SampleStatus.status(SampleStatus.json()).complaints.isEmpty)
    }

    @Test("an upstream that is being connected to is a complaint, and looks like a change of leaders as long as there is no alert")
    func takingOver() throws {
        let upstream = SampleStatus.upstream(state: "connecting", reason: "\"a new leader is taking over\"")
        let status = try SampleStatus.status(SampleStatus.json(upstream: upstream))
        #expect(status.complaints.count == 1 && status.isTakingOver)
        let alert = #"{"code":"upstream_unreachable","message":"db1 does not answer","hint":""}"#
        #expect(
            try SampleStatus.status(SampleStatus.json(upstream: upstream, alerts: alert)).complaints.map(\.code) == ["upstream_unreachable"]
        )
    }

    @Test("the commands in a hint name the cluster as the person has")
    func namedHints() throws {
        let alert =
            #"{"code":"x","message":"m","hint":"Run kingbus-ctl failover. Or kingbus-ctl apply FILE, or kingbus-ctl -c shop bypass."}"#
        var text = StatusText(status: try SampleStatus.status(SampleStatus.json(alerts: alert)), palette: Palette(isOn: false))
        #expect(text.text.contains("Run kingbus-ctl failover."))
        text.cluster = "./my shop"
        #expect(text.text.hasSuffix("Run kingbus-ctl -c './my shop' failover. Or kingbus-ctl apply FILE, or kingbus-ctl -c shop bypass.\n"))
    }

    @Test("a cluster without an upstream is healthy")
    func noUpstream() throws {
        let json = SampleStatus.json(upstream: SampleStatus.upstream(state: "stopped", host: "null"))
        #expect(try SampleStatus.status(json).complaints.isEmpty)
    }

    @Test("a newer node may send words that this release does not know")
    func newerRelease() throws {
        let status = try SampleStatus.status(SampleStatus.json(upstream: SampleStatus.upstream(state: "switching")))
        #expect(status.complaints.map(\.message) == ["the upstream db1 is switching"])
    }

    @Test(
        "everything that needs attention is listed",
        arguments: [
            (SampleStatus.json(leader: "null"), "there is no leader [no_leader]"),
            (SampleStatus.json(reachable: false), "member n1 is not reachable [member_unreachable]"),
            (
                SampleStatus.json(upstream: SampleStatus.upstream(state: "blocked", reason: "\"purged\"")),
                "the upstream db1 is blocked: purged"
            ),
            (
                SampleStatus.json(upstream: SampleStatus.upstream(state: "stopped")),
                "the upstream db1 is stopped. Start it again with: kingbus-ctl upstream start"
            ),
            (SampleStatus.json(alerts: #"{"code":"disk","message":"disk nearly full","hint":"purge"}"#), "disk nearly full [disk]; purge"),
            (
                SampleStatus.json(leader: "null", reachable: false, alerts: #"{"code":"member_removed","message":"gone","hint":"stop"}"#),
                "gone [member_removed]; stop"
            ),
        ])
    func degraded(json: [UInt8], complaint: String) throws {
        #expect(try SampleStatus.status(json).complaints.map { $0.headline.withHint($0.hint) } == [complaint])
    }

    @Test("a new leader that is about to pull is waited for, and an upstream with an alert is not")
    func takeover() throws {
        let upstream = SampleStatus.upstream(state: "connecting", reason: "\"the leader is taking over\"")
        #expect(try SampleStatus.status(SampleStatus.json(upstream: upstream)).isTakingOver)
        let alert = #"{"code":"upstream_unreachable","message":"m","hint":"h"}"#
        #expect(try !SampleStatus.status(SampleStatus.json(upstream: upstream, alerts: alert)).isTakingOver)
        #expect(try !SampleStatus.status(SampleStatus.json()).isTakingOver)
    }

    @Test("the table is aligned, and has colours only if they are on")
    func text() throws {
        let status = try SampleStatus.status(SampleStatus.json())
        let plain = StatusText(status: status, palette: Palette(isOn: false)).text
        #expect(
            plain == """
                cluster      c
                answered by  n1 (version 0.8.0)
                version      0.8.0, feature level 2
                leader       n1, term 3
                log          committed to 42, applied to 42
                executed     3e11fa47-71ca-11e1-9e33-c80aa9429562:1-23
                purged       (empty)
                upstream     running, db1:3306, semi-sync, behind by 2.0 KiB, 0.5 s

                MEMBER  ROLE    REACHABLE  MATCH  APPLIED  PEER            MYSQL           ADMIN           FREE     VERSION
                n1      leader  yes        42     42       127.0.0.1:7707  127.0.0.1:3307  127.0.0.1:8707  1.0 GiB  0.8.0

                REPLICA  NODE  USER  ADDRESS         SERVER ID  STATE      SENT                                     UNSENT
                7        n1    repl  127.0.0.1:5555  2          streaming  3e11fa47-71ca-11e1-9e33-c80aa9429562:23  0 transactions, 0 s

                healthy

                """)
        #expect(StatusText(status: status, palette: Palette(isOn: true)).text.contains("\u{1b}[32mhealthy\u{1b}[0m"))
    }

    @Test("refused readers are listed with the reason, and do not make the cluster unhealthy")
    func refused() throws {
        let refused = """
            "refused":[
             {"node":"n2","user":"repl","address":"10.0.0.9","host":"db7","server_id":7,"server_uuid":"u7","first":"2026-01-31T10:20:30Z",
              "last":"2026-01-31T10:25:00Z","count":12,"code":1236,"reason":"it needs transactions that are purged: u:1-5"},
             {"node":"n1","user":"","address":"10.0.0.8","host":null,"server_id":null,"server_uuid":null,"first":"2026-01-31T10:20:30Z",
              "last":"2026-01-31T10:20:30Z","count":1,"code":1040,"reason":"Too many connections"}],
            """
        let json = String(decoding: SampleStatus.json(), as: UTF8.self).replacing(#""refused":[],"#, with: refused)
        let status = try SampleStatus.status(Array(json.utf8))
        let text = StatusText(status: status, palette: Palette(isOn: false)).text
        #expect(
            text.hasSuffix(
                """

                refused by n2: repl@10.0.0.9 (db7), server_id 7, server_uuid u7, 12 times from 2026-01-31T10:20:30Z to 2026-01-31T10:25:00Z
                  error 1236: it needs transactions that are purged: u:1-5
                refused by n1: 10.0.0.8, at 2026-01-31T10:20:30Z
                  error 1040: Too many connections

                healthy

                """))
    }

    private func text(_ status: StatusAnswer) -> String { StatusText(status: status, palette: Palette(isOn: false)).text }

    @Test("each cause is printed once, with its code and its hint")
    func alerts() throws {
        let upstream = SampleStatus.upstream(state: "connecting", reason: "\"db1 refuses the login\"")
        let alert = #"{"code":"upstream_access_denied","message":"n1: db1 refuses the login","hint":"Set the password."}"#
        var status = try SampleStatus.status(SampleStatus.json(upstream: upstream, alerts: alert))
        #expect(text(status).hasSuffix("\n\ndegraded: n1: db1 refuses the login [upstream_access_denied]\n  Set the password.\n"))
        #expect(text(status).ranges(of: "refuses the login").count == 1)
        status.leader = nil
        status.alerts.append(AlertAnswer(code: .noLeader, message: "there is no leader", hint: "Start n2."))
        #expect(text(status).hasSuffix("\n\ndegraded: there is no leader [no_leader]\n  Start n2.\n"))
    }

    @Test("what is not known any more is not printed as if it were")
    func unknown() throws {
        let json = SampleStatus.json(reachable: false, upstream: SampleStatus.upstream(state: "connecting"))
        let text = text(try SampleStatus.status(json))
        #expect(text.contains(/\nn1 +- +no +- +- +\S+ +\S+ +\S+ +- +was 0.8.0\n/), "\(text)")
        #expect(!text.contains("semi-sync"))
    }

    @Test("the text stays short with many readers, refusals, alerts and source servers")
    func crowd() throws {
        var status = try SampleStatus.status(SampleStatus.json())
        let set = (1000..<2000).map { "\(SampleStatus.source.dropLast(4))\($0):1-5" }.joined(separator: ",")
        (status.executedGTIDSet, status.purgedGTIDSet, status.upstream.missingGTIDSet) = (set, set, set)
        status.replicas = Array(repeating: status.replicas[0], count: 900)
        status.replicas[700].lagTransactions = 4711
        let refused = RefusedReader(
            node: "n1", user: "a\u{202e}b", address: "10.0.0.8", host: nil, serverID: nil, serverUUID: nil, first: "t", last: "t", count: 1,
            code: 1236, reason: "it needs \(set)")
        status.refused = Array(repeating: refused, count: 150)
        status.alerts = Array(repeating: AlertAnswer(code: .replicaServerID, message: "a\u{1b}b has \(set)", hint: "h"), count: 900)
        let text = text(status)
        #expect(text.count { $0 == "\n" } < 65 && text.utf8.count < 8000, "\(text)")
        for part in ["5000 transactions of 1000 servers", "4711 transactions", "… and 880 more", "… and 145 more", "… and 895 more"] {
            #expect(text.contains(part), "\(part)")
        }
        #expect(!text.unicodeScalars.contains { ["\u{202e}", "\u{1b}"].contains($0) })
    }

    @Test("sizes are shown in a suitable unit")
    func sizes() {
        #expect(ByteAmount.text(1023) == "1023 B")
        #expect(ByteAmount.text(1536) == "1.5 KiB")
        #expect(ByteAmount.text(1 << 30) == "1.0 GiB")
        #expect(ByteAmount.text(150 << 20) == "150 MiB")
        #expect(ByteAmount.text(.max) == "15.9 EiB")
    }
}

@Suite struct WaitTests {
    private func obstacle(_ goal: WaitCondition.Goal, _ set: String, _ json: [UInt8] = SampleStatus.json()) throws -> String? {
        var condition = WaitCondition(goal: goal, wanted: try GTIDSet(parsing: set))
        return try condition.obstacle(in: try SampleStatus.status(json))
    }

    @Test("a set that is executed is committed and applied", arguments: [WaitCondition.Goal.committed, .applied])
    func executed(goal: WaitCondition.Goal) throws {
        #expect(try obstacle(goal, "\(SampleStatus.source):5-23") == nil)
        #expect(try obstacle(goal, "\(SampleStatus.source):5-25") == "n1 is missing \(SampleStatus.source):24-25")
    }

    @Test("a report from before a node had the set does not count for its replicas")
    func oldReport() throws {
        let json = String(decoding: SampleStatus.json(replicas: SampleStatus.replica(lag: "0")), as: UTF8.self)
        var condition = WaitCondition(goal: .replicas, wanted: try GTIDSet(parsing: "\(SampleStatus.source):1-23"))
        let old = json.replacing("\"match_index\":42,\"applied_index\":42", with: "\"match_index\":42,\"applied_index\":41")
        #expect(old != json)
        #expect(try condition.obstacle(in: SampleStatus.status(Array(old.utf8))) == "n1 has not yet reported what it sent to replica 7")
        // The log grows in the meantime. The entry that was the last at first is enough.
        let new = json.replacing("\"commit_index\":42,\"applied_index\":42", with: "\"commit_index\":50,\"applied_index\":50")
        #expect(try condition.obstacle(in: SampleStatus.status(Array(new.utf8))) == nil)
    }

    @Test("replicas have a set once it is executed, one is connected, and none is behind")
    func replicas() throws {
        let set = "\(SampleStatus.source):1-23"
        #expect(try obstacle(.replicas, set) == nil)
        #expect(try obstacle(.replicas, set, SampleStatus.json(replicas: "")) == "no replica is connected")
        let behind = SampleStatus.json(replicas: SampleStatus.replica(lag: "0") + "," + SampleStatus.replica(lag: "3"))
        #expect(try obstacle(.replicas, set, behind) == "replica 7 on n1 lags by 3 transactions")
        #expect(try obstacle(.replicas, set, SampleStatus.json(replicas: SampleStatus.replica(lag: "null"))) != nil)
        #expect(try obstacle(.replicas, "\(SampleStatus.source):24") == "n1 is missing \(SampleStatus.source):24")
    }

    @Test("times are numbers with a unit, seconds without one")
    func times() {
        #expect(WaitTime(parsing: "500ms")?.duration == .milliseconds(500))
        #expect(WaitTime(parsing: "30")?.duration == .seconds(30))
        #expect(WaitTime(parsing: "30s")?.duration == .seconds(30))
        #expect(WaitTime(parsing: "5m")?.duration == .seconds(300))
        #expect(WaitTime(parsing: "1h")?.duration == .seconds(3600))
        for text in ["", "s", "-1", "1.5s", "1 s", "99999999999", "5d"] { #expect(WaitTime(parsing: text) == nil, "\(text)") }
    }
}
