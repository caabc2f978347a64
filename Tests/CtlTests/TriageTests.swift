import ClusterAPI
import LogFormat
import Testing

@testable import kingbus_ctl

/// Causes before consequences.
@Suite struct TriageTests {
    private static let stuck = AlertAnswer(
        code: .primaryStuck, subject: "db1", message: "db1 is the primary, and its clients wait",
        hint: "The other alerts say how to correct that. If commits must go on now, run kingbus-ctl bypass.")
    private static let paused: AlertAnswer = AlertAnswer(
        code: .failoverPaused, subject: "cluster", message: "db1 is not replaced", hint: "The other alerts say how to correct that.",
        variant: .consequence)

    /// - Parameter alerts: each one is `code:subject`.
    private func status(_ alerts: String, leader: String? = "n1", upstream: UpstreamState = .running) -> StatusAnswer {
        var status = StatusAnswer(
            node: "n1", leader: leader, appliedIndex: 9, executed: "", members: (1...3).map { ("n\($0)", "n\($0):1") })
        (status.upstream.state, status.upstream.host) = (upstream, leader == nil ? nil : "db1")
        status.alerts = alerts.split(separator: " ").map { $0.split(separator: ":").map(String.init) }.map { words in
            [Self.stuck, Self.paused].first { $0.code == words[0] }
                ?? AlertAnswer(code: words[0], subject: words[1], message: "\(words[1]) is ill", hint: "Cure \(words[1]).")
        }
        for position in status.members.indices {
            status.members[position].reachable = !status.alerts.contains { $0.reportsUnreachable(member: "n\(position + 1)") }
        }
        return status
    }

    private func servers(problems: (String) -> [String] = { _ in [] }) -> [ServerStatus] {
        ["db1", "db2", "db3"].map {
            var server = ServerStatus(
                name: $0, address: "\($0):3306", serverUUID: $0, role: $0 == "db1" ? .primary : .replica, standing: .member,
                priority: $0 == "db3" ? 0 : 100, version: "8.4.2", readOnly: $0 != "db1", lagSeconds: 0, missingGTIDSet: "",
                surplusGTIDSet: "", reachedBy: ["n1"], problems: problems($0))
            server.problemCodes = server.problems.map { _ in "task_failed" }
            return server
        }
    }

    private func text(_ status: StatusAnswer) -> String {
        StatusText(status: status, palette: Palette(isOn: false), servers: servers(), cluster: "shop").text
    }

    private var withoutMajority: StatusAnswer {
        status(
            "no_leader:cluster member_unreachable:n2 member_unreachable:n3 primary_stuck:db1 server_replication:db2 drill_failed:drill",
            leader: nil, upstream: .stopped)
    }

    @Test func `the status ends with the cause and the way out, and has the code of every alert`() {
        let text = text(withoutMajority)
        #expect(
            text.hasSuffix(
                """

                degraded: drill is ill [drill_failed]
                  Cure drill.

                consequences: [member_unreachable] [server_replication]
                the application cannot commit: db1 is the primary, and its clients wait [primary_stuck]
                degraded: cluster is ill [no_leader]
                  Cure cluster. If commits must go on now, run kingbus-ctl -c shop bypass.

                """), "\(text)")
    }

    @Test(arguments: [true, false]) func `only a filter explains why no server can be promoted`(hadFilter: Bool) {
        var status = status("server_rows:db2 no_candidate:cluster")
        status.alerts[0].variant = hadFilter ? AlertAnswer.Variant.filter.rawValue : nil
        #expect(text(status).contains("consequences: [no_candidate]") == hadFilter)
    }

    @Test func `top begins with the cause and the way out, and promises no failover without a leader`() {
        let view = TopView(
            status: withoutMajority, servers: servers(),
            failover: .init(automatic: true, paused: nil, next: "db2", settings: FailoverSettingsAnswer(.initial)),
            history: [],
            consumers: [], transactionsPerSecond: nil, replicaRates: [:])
        let lines = TopText(view: view, palette: Palette(isOn: false)).lines(columns: 80, rows: 24)
        #expect(lines[0] == "cluster c: degraded; the application cannot commit")
        #expect(lines.contains("failover  not possible without a leader"), "\(lines)")
        let alerts = Array(lines.drop { !$0.hasSuffix("[no_leader]") }.prefix(4))
        #expect(alerts.count == 4 && alerts[1].hasSuffix("run kingbus-ctl bypass.") && alerts[3].hasPrefix("consequences: "), "\(lines)")
    }

    /// The alerts, the state of the upstream, the codes of the causes, and whether the application can commit.
    private static let cases: [(String, UpstreamState, [String], Triage.Commits)] = [
        ("upstream_unreachable:upstream primary_gone:db1", .connecting, ["primary_gone"], .stopped),
        ("upstream_silent:upstream primary_gone:db1", .connecting, ["primary_gone", "upstream_silent"], .stopped),
        ("disk_space:n2 disk_space:n1 primary_stuck:db1", .connecting, ["disk_space"], .stopped),
        ("disk_space:n2 primary_stuck:db1", .running, ["primary_stuck", "disk_space"], .stopped),
        ("disk_stalled:n2 disk_stalled:n3 primary_stuck:db1", .running, ["disk_stalled"], .stopped),
        ("disk_space:n2", .running, ["disk_space"], .possible),
        ("primary_stuck:db1", .stopped, [""], .stopped),
        ("upstream_candidate_waits:upstream primary_stuck:db1", .running, ["primary_stuck", "upstream_candidate_waits"], .stopped),
        (
            "upstream_login_failed:upstream server_login:db1 primary_login:db1 primary_stuck:db1", .connecting,
            ["server_login", "primary_login"], .stopped
        ),
        ("server_login:db1 primary_login:db1", .running, ["server_login", "primary_login"], .possible),
        ("server_login:db1", .running, ["server_login"], .unknown),
        ("server_accounts:db1", .running, ["server_accounts"], .unknown),
        ("server_accounts:db2", .running, ["server_accounts"], .possible),
        ("primary_closed:db1 server_suspect:db1", .running, ["primary_closed", "server_suspect"], .stopped),
        ("server_suspect:db1 primary_stuck:db1", .running, ["primary_stuck", "server_suspect"], .stopped),
        ("recovery_waits:cluster primary_gone:db1 server_behind:db2", .stopped, ["recovery_waits"], .unknown),
        ("server_leaving:db1", .running, ["server_leaving"], .unknown),
        ("upstream_purged:upstream bypass:db1 primary_stuck:db1", .blocked, ["primary_stuck", "upstream_purged", "bypass"], .stopped),
        (
            "upstream_purged:upstream primary_semi_sync:db1 primary_stuck:db1", .blocked,
            ["upstream_purged", "primary_stuck", "primary_semi_sync"], .stopped
        ),
        ("primary_semi_sync:db1 failover_paused:cluster", .running, ["primary_semi_sync"], .possible),
        ("server_suspect:db3 primary_closed:db1", .running, ["primary_closed", "server_suspect"], .stopped),
        ("upstream_semi_sync:upstream server_settings:db1", .running, ["server_settings"], .possible),
        ("server_behind:db2 no_candidate:cluster", .running, ["server_behind"], .possible),
        ("server_behind:db3 no_candidate:cluster", .running, ["server_behind", "no_candidate"], .possible),
        ("upstream_purged:upstream bypass:db1", .blocked, ["upstream_purged", "bypass"], .possible),
        ("upstream_purged:upstream primary_semi_sync:db1", .blocked, ["upstream_purged", "primary_semi_sync"], .unknown),
        ("proxy_silent:app1 of_a_later_release:db1", .running, ["proxy_silent", "of_a_later_release"], .unknown),
    ]

    @Test(arguments: cases)
    func `an alert is a consequence only if its cause is there`(
        alerts: String, upstream: UpstreamState, causes: [String], commits: Triage.Commits
    ) {
        let status = status(alerts, upstream: upstream)
        let triage = Triage(status, servers: servers())
        #expect(triage.causes.map(\.code) == causes && triage.commits == commits)
        for alert in status.alerts { #expect(text(status).contains("[\(alert.code)]")) }
    }

    @Test(arguments: [UpstreamState.running, .connecting, .stopped])
    func `no two alerts hide each other`(upstream: UpstreamState) {
        // The other codes are in no row, or stand in one list with one of these.
        let alerts = [
            "no_leader:cluster", "primary_gone:db1", "no_primary:cluster", "server_suspect:db1", "primary_closed:db1", "disk_space:n1",
            "server_login:db1 primary_login:db1", "upstream_unreachable:upstream", "upstream_login_failed:upstream",
            "upstream_spool:upstream", "upstream_semi_sync:upstream", "primary_stuck:db1", "primary_semi_sync:db1", "bypass:db1",
            "server_settings:db1", "server_behind:db2", "no_candidate:cluster", "failover_paused:cluster", "archive_paused:archive",
            "archive_behind:archive",
        ]
        var (servers, hiding) = (servers(), Set<String>())
        servers[0].readOnly = true
        for first in alerts {
            for second in alerts {
                let triage = Triage(status("\(first) \(second)", upstream: upstream), servers: servers)
                #expect(!triage.causes.isEmpty, "\(first), \(second)")
                if let cause = triage.causes.first, !triage.consequences.isEmpty || triage.symptom != nil { hiding.insert(cause.code) }
            }
        }
        // A row that never matches would pass, too. An upstream that does not run is more urgent than the last two.
        let urgent = ["disk_space", "server_suspect", "server_login"]
        #expect(hiding.isSuperset(of: urgent + (upstream == .running ? ["server_behind", "archive_paused"] : [])))
    }

    @Test(arguments: [("expired", "certificate_expires"), (nil, "server_login")] as [(String?, String)])
    func `a certificate that has expired is more urgent than the login that fails`(variant: String?, first: String) {
        var status = status("server_login:db1 primary_login:db1 certificate_expires:db1")
        status.alerts[2].variant = variant
        #expect(Triage(status, servers: servers()).causes.first?.code == first)
    }

    @Test func `a suspect primary explains only its read_only`() {
        var servers = servers()
        servers[0].readOnly = true
        #expect(Triage(status("primary_closed:db1 server_suspect:db1"), servers: servers).causes.map(\.code) == ["server_suspect"])
    }

    @Test func `a failover that is prevented by a zone or by the limit stays a cause`() {
        var (status, servers) = (status("server_behind:db2 no_candidate:cluster primary_purged:db1 failover_paused:cluster"), servers())
        (servers[2].priority, status.alerts[3].variant) = (100, nil)
        #expect(Triage(status, servers: servers).consequences.isEmpty)
    }

    @Test func `if nobody can log in, the way out of that is the most urgent`() {
        var status = status("primary_gone:db1 upstream_silent:upstream", upstream: .connecting)
        status.alerts[1].variant = "stalled_login"
        #expect(Triage(status, servers: servers()).causes.map(\.code) == ["upstream_silent", "primary_gone"])
    }

    /// The former primary db1 does not answer.
    @Test(
        arguments: [
            ("", nil, "no_primary"), ("server_behind:db3", "db2", "no_primary"), ("server_behind:db2", "db2", "server_behind"),
            ("server_writable:db3", "db2", "server_writable"), ("server_held:db2 server_held:db3", nil, "server_held"),
            ("server_returning:db2 server_held:db3", nil, "no_primary"),
        ] as [(String, String?, String)])
    func `a change that cannot go on ends with what it waits for`(alerts: String, chosen: String?, cause: String) {
        var servers = servers()
        (servers[0].role, servers[0].readOnly, servers[2].priority) = (.left, nil, 100)
        for position in servers.indices where servers[position].name == chosen { servers[position].isChosen = true }
        let causes = Triage(status("no_primary:cluster server_unsuitable:db1 \(alerts)", upstream: .stopped), servers: servers).causes
        #expect(causes.first?.code == cause && causes.contains { $0.code == "no_primary" })
    }

    @Test(
        arguments: [
            ("", ["no_leader"], .unknown), ("primary_closed:db1", ["no_leader", "primary_closed"], .unknown),
            ("no_primary:cluster", ["no_leader"], .unknown), ("primary_stuck:db1", ["no_leader"], .stopped),
            ("primary_stuck:db1 server_writable:db2", ["no_leader", "server_writable"], .unknown),
            ("bypass:db1", ["no_leader", "bypass"], .possible),
            ("bypass:db1 primary_stuck:db1", ["primary_stuck", "no_leader", "bypass"], .stopped),
            ("member_unreachable:n3", ["no_leader", "member_unreachable"], .unknown),
        ] as [(String, [String], Triage.Commits)])
    func `a node without a leader reports only what it sees`(alerts: String, causes: [String], commits: Triage.Commits) {
        let triage = Triage(status("no_leader:cluster \(alerts)", leader: nil, upstream: .stopped), servers: servers())
        #expect(triage.causes.map(\.code) == causes && triage.commits == commits)
    }

    @Test func `a bypass is advised only if the cluster is what commits wait for`() {
        func hint(_ alerts: String, _ upstream: UpstreamState) -> String? {
            Triage(status(alerts, upstream: upstream), servers: servers()).causes.first?.hint
        }
        #expect(hint("upstream_tls:upstream primary_stuck:db1", .connecting) == "Cure upstream. \(AlertAnswer.bypassHint)")
        #expect(hint("upstream_tls:upstream bypass:db1", .connecting) == "Cure upstream.")
        #expect(hint("primary_stuck:db1", .stopped) == "Start it again with: kingbus-ctl upstream start")
    }

    @Test func `a node that may be cut off does not claim to know about commits, nor does one without servers`() {
        #expect(Triage(status("no_leader:cluster primary_gone:db1", leader: nil), servers: servers()).commits == .unknown)
        #expect(Triage(withoutMajority, servers: []).commits == nil)
        #expect(StatusText(status: withoutMajority, palette: Palette(isOn: false)).text.contains("\n\(Self.stuck.headline)\n"))
    }

    @Test func `a member that answers top, but not the leader, stays a cause`() {
        var status = status("member_unreachable:n2")
        status.members[1].reachable = true
        #expect(Triage(status, servers: []).causes.map(\.code) == ["member_unreachable"])
    }

    @Test func `equal advice for several servers is printed once, with a command that names one of them`() {
        var status = status("server_settings:db1 server_settings:db2 server_settings:db3")
        #expect(text(status).hasSuffix("degraded: db1 is ill (also db2, db3) [server_settings]\n  Cure db1. Do the same for db2, db3.\n"))
        (status.alerts[1].message, status.alerts[2].hint) = ("db2 is worse", "Cure db30.")
        #expect(
            Triage(status, servers: servers()).causes == [
                TriageCause(code: "server_settings", messages: ["db1 is ill", "db2 is worse"], hint: "Cure db1. Do the same for db2."),
                TriageCause(code: "server_settings", messages: ["db3 is ill"], hint: "Cure db30."),
            ])
        let table = ServerTable(servers: servers { ["advice: Run on \($0): DO 1."] + ($0 == "db2" ? ["it is slow"] : []) }, alerts: [])
        #expect(table.problems == ["db1 (also db2, db3): advice: Run on db1: DO 1.", "db2: it is slow"])
    }
}
