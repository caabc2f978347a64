import ArgumentParser
import ClusterAPI
import Common
import Job
import Testing

@testable import kingbus_ctl

/// What the commands for the MySQL servers print, and when `failover` ends.
@Suite struct ServersTests {
    private func answer(
        _ step: PrimaryAnswer.Step, _ server: String?, epoch: UInt64, waitsFor: String? = nil, problems: [String] = []
    ) -> ServersAnswer {
        let servers = ["db1", "db2"].map { name in
            var status = ServerStatus(
                name: name, address: "\(name):3306", serverUUID: "u", role: name == server ? .primary : .replica, standing: .member,
                priority: 100, version: "9.7.4", readOnly: name != server, lagSeconds: name == server ? nil : 0, missingGTIDSet: "",
                surplusGTIDSet: "", reachedBy: name == "db1" ? ["n1", "n2"] : [], problems: name == "db1" ? problems : [])
            status.problemCodes = status.problems.map { _ in "task_failed" }
            return status
        }
        return ServersAnswer(
            servers: servers, primary: PrimaryAnswer(server: server, address: server.map { "\($0):3306" }, epoch: epoch, step: step),
            automatic: false, waitsFor: waitsFor)
    }

    @Test("the list ends with what has to be done")
    func list() {
        #expect(
            answer(.open, "db1", epoch: 1, waitsFor: "db2", problems: ["sync_binlog is 0"]).text == """
                SERVER  ADDRESS   ROLE     PRIORITY  VERSION  LAG  REACHED BY
                db1     db1:3306  primary  100       9.7.4    -    n1,n2
                db2     db2:3306  replica  100       9.7.4    0 s  -

                automatic failover is off
                waiting for db2
                db1: sync_binlog is 0

                """)
        var empty = answer(.none, nil, epoch: 0)
        empty.servers = []
        #expect(empty.text.hasPrefix("no MySQL server is registered\n"))
    }

    @Test func `the rows are the last column, so that the others keep their places`() {
        var answer = answer(.open, "db1", epoch: 1)
        (answer.servers[1].zone, answer.servers[1].rows) = ("east", ServerRows(state: .notCompared))
        let lines = answer.text.split(separator: "\n")
        #expect(lines[0].hasSuffix("REACHED BY  ZONE  ROWS") && lines[2].hasSuffix("east  not compared"))
    }

    @Test(arguments: [true, false], [true, false])
    func `a forced failover asks only on a terminal, and not with --yes`(hasTerminal: Bool, yes: Bool) async throws {
        let options: [String] = yes ? ["--yes"] : []
        let dialogue = ScriptedUser(answers: hasTerminal ? ["n"] : nil).dialogue()
        let forced = try FailoverCommand.Now.parse(["--force"] + options)
        let goesOn: Bool = yes || !hasTerminal
        let changes: Bool = (try? await forced.confirm(leaving: "db1", in: dialogue) { nil }) != nil
        #expect(changes == goesOn)
        let asksIfPlanned = try await FailoverCommand.Now.parse(options).confirm(leaving: "db1", in: dialogue) { nil }
        #expect(!asksIfPlanned)
    }

    @Test(arguments: [true, false], [0, 1])
    func `a switchover asks only on a terminal, and only if a long write runs`(hasTerminal: Bool, count: Int) async throws {
        let user = ScriptedUser(answers: hasTerminal ? ["n"] : nil)
        let writes = [LongWrite](repeating: LongWrite(id: 7, user: "app", seconds: 9, rows: 0, statement: "ALTER"), count: count)
        let command = try SwitchoverCommand.parse([])
        let isDeclined: Bool = (try? await command.confirmRisks(at: "db1", lockouts: [], in: user.dialogue()) { writes }) == nil
        #expect(isDeclined == (hasTerminal && count == 1))
        #expect((user.output + user.error).contains("session 7 of app (ALTER, 9 s)") == isDeclined)
    }

    @Test func `a switchover asks if clients may not reach the next primary`() async throws {
        let alerts = [
            ("proxy_silent", "app1"), ("server_login", "db1"), ("server_login", "db2"), ("server_login", "db3"), ("disk_low", "n1"),
        ]
        .map { AlertAnswer(code: $0, subject: $1, message: $1, hint: "") }
        let (command, user) = (try SwitchoverCommand.parse(["--to", "db2"]), ScriptedUser(answers: ["n"]))
        let lockouts = command.lockouts(among: alerts, leaving: "db1")
        #expect(lockouts.map { $0.split(separator: " ").last } == ["app1", "db2"])
        await #expect(throws: ToolError.self) { try await command.confirmRisks(at: "db1", lockouts: lockouts, in: user.dialogue()) { [] } }
    }

    @Test func `a switchover warns of locked-out accounts only at the server that it would promote`() throws {
        let alerts = ["db2", "db3"].map { AlertAnswer(code: "server_accounts", subject: $0, message: $0, hint: "") }
        let command = try SwitchoverCommand.parse([])
        #expect(command.lockouts(among: alerts, leaving: "db1", next: "db3").map { $0.suffix(3) } == ["db3"])
        #expect(command.lockouts(among: alerts, leaving: "db1", next: "db4").isEmpty)
    }

    @Test func `a switchover needs a primary that a node reaches`() {
        #expect(SwitchoverCommand.refusal(answer(.open, "db1", epoch: 1)) == nil)
        #expect(SwitchoverCommand.refusal(answer(.open, "db2", epoch: 1))?.message.hasSuffix("no node can reach db2") == true)
        #expect(SwitchoverCommand.refusal(answer(.closed, nil, epoch: 2))?.message.hasSuffix("is in progress") == true)
        for refused in [["--force"], ["--away", "--dry-run"]] { #expect(throws: (any Error).self) { try SwitchoverCommand.parse(refused) } }
    }

    @Test func `the question of a forced failover has the warning of its dry run`() async throws {
        let user = ScriptedUser(answers: ["y"])
        _ = try await FailoverCommand.Now.parse(["--force"]).confirm(leaving: "db2", in: user.dialogue()) {
            "binlog files would be deleted"
        }
        #expect((user.output + user.error).contains("; binlog files would be deleted"))
    }

    @Test func `the question after a recovery names the server, and what is given up`() throws {
        let user = ScriptedUser(answers: ["n"])
        let plan = FailoverPlan(next: "db2", refusal: nil, servers: [], warning: "it abandons all transactions that only db1 has")
        #expect(throws: ToolError.self) { try FailoverCommand.Now.parse(["--force"]).confirmRecovery(plan, in: user.dialogue()) }
        #expect((user.output + user.error).contains("with db2 as the primary; it abandons all transactions that only db1 has"))
    }

    @Test("a change ends when another server is the primary")
    func done() {
        let begin = ContinuousClock.now
        var progress = FailoverProgress(epoch: 4, beganAt: begin)
        // The node that answers may not know of the request yet.
        var outcomes = [progress.take(answer(.open, "db1", epoch: 4), at: begin)]
        outcomes.append(progress.take(answer(.leaving, "db1", epoch: 4, waitsFor: "db2"), at: begin))
        outcomes.append(progress.take(answer(.closed, nil, epoch: 5), at: begin))
        outcomes.append(progress.take(answer(.open, "db2", epoch: 5), at: begin))
        #expect(
            outcomes == [
                .waiting(for: "the former primary is still in use"), .waiting(for: "it waited for db2"), .waiting(for: "it waited for db2"),
                .done("db2", epoch: 5),
            ])
    }

    @Test func `a slow change reports each thing that it waits for once`() {
        let begin = ContinuousClock.now
        var progress = FailoverProgress(epoch: 4, beganAt: begin)
        let news: [String?] = [(1, "db2"), (4, "db2"), (5, "db2"), (6, "the hook")].map { (seconds: Int, reason: String) in
            _ = progress.take(answer(.chosen, "db2", epoch: 5, waitsFor: reason), at: begin + .seconds(seconds))
            return progress.news(at: begin + .seconds(seconds))
        }
        #expect(news == [nil, "waiting for db2", nil, "waiting for the hook"])
    }

    @Test func `a handover waits for a replica only after a long statement, and not beyond its time`() async throws {
        let begin = ContinuousClock.now - .seconds(2)
        var wait = StatementWait(from: begin, until: begin + .seconds(600))
        #expect(await !wait.waitForReplica(at: begin))
        var polls = [[LongWrite(id: 7, user: "app", seconds: 9, rows: 0, statement: "ALTER")], []]
        try await wait.run(report: { _ in }, writes: { polls.removeFirst() })
        #expect(await wait.waitForReplica(at: begin + .seconds(589)))
        #expect(await !wait.waitForReplica(at: begin + .seconds(590)))
    }

    @Test func `a handover waits for a statement but not for an idle transaction, and makes no hopeless attempt`() {
        let begin = ContinuousClock.now
        var wait = StatementWait(from: begin, until: begin + .seconds(60))
        func step(after seconds: Int, _ writes: LongWrite...) -> StatementWait.Step {
            wait.step(with: writes, at: begin + .seconds(seconds))
        }
        let alter = LongWrite(id: 7, user: "app", seconds: 9, rows: 0, statement: "ALTER")
        let idle = LongWrite(id: 8, user: "app", seconds: 90, rows: 5, statement: nil)
        let young = LongWrite(id: 9, user: "app", seconds: 1, rows: 5, statement: "UPDATE")
        #expect(step(after: 0) == .wait(for: nil))
        #expect(step(after: 2, idle) == .proceed)
        #expect(step(after: 49, idle, alter) == .wait(for: alter))
        #expect(step(after: 50, alter) == .giveUp(alter))
        #expect(step(after: 50, young) == .proceed)
        let attempts: [Bool] = [5, 15].map { wait.beginAgain(at: begin + .seconds($0)) }
        #expect(attempts == [true, false])
    }

    @Test("a change is aborted when the former primary is in use again")
    func aborted() {
        let begin = ContinuousClock.now
        var progress = FailoverProgress(epoch: 4, beganAt: begin)
        _ = progress.take(answer(.leaving, "db1", epoch: 4, waitsFor: "db2"), at: begin)
        let outcome = progress.take(answer(.open, "db1", epoch: 4, problems: ["a statement runs"]), at: begin)
        #expect(outcome == .aborted(primary: "db1", problems: ["a statement runs"]))
        #expect(progress.abortError(primary: "db1", problems: [], history: []).message.hasSuffix("aborted; it last waited for db2"))
        // The whole change began and ended between two requests for the status.
        var other = FailoverProgress(epoch: 4, beganAt: begin)
        let late = other.take(answer(.open, "db1", epoch: 4), at: begin + .seconds(4))
        #expect(late == .aborted(primary: "db1", problems: []))
    }

    @Test func `an aborted switchover names the cause that the leader recorded for it, and not that of an earlier one`() {
        func message(_ kinds: String..., epoch: UInt64 = 4) -> String {
            let events = kinds.map { HistoryEventAnswer(number: 1, time: "", kind: .init(rawValue: $0), message: $0, epoch: epoch) }
            return FailoverProgress(epoch: 4, beganAt: .now).abortError(primary: "db1", problems: ["p"], history: events).message
        }
        #expect(message("leaving", "cancelled", "failed") == "db1 is still the primary: cancelled; p")
        for unknown in [message(), message("cancelled", "leaving", "failed"), message("cancelled", epoch: 3)] {
            #expect(unknown == "db1 is still the primary: the switchover was aborted; p")
        }
    }

    @Test func `a primary that no node reaches is not reported as slow to accept writes`() {
        let servers = answer(.open, "db1", epoch: 1).servers
        #expect(FailoverProgress.notWritable("db1", among: servers).message.hasSuffix("does not accept writes yet"))
        #expect(FailoverProgress.notWritable("db2", among: nil).message.hasSuffix("does not accept writes yet"))
        #expect(FailoverProgress.notWritable("db2", among: servers).message.hasSuffix("no node can reach it"))
    }

    @Test("a change that ends with another server than the named one, or with the old one, has failed")
    func result() {
        func failure(_ primary: String, wanted: String?) -> String? {
            FailoverProgress.failure(primary: primary, wanted: wanted, former: "db1")?.message
        }
        #expect(failure("db2", wanted: "db2") == nil && failure("db2", wanted: nil) == nil)
        #expect(failure("db3", wanted: "db2") == "db3 is the primary instead of db2")
        #expect(failure("db1", wanted: nil) == "the primary change was aborted: db1 is still the primary")
    }

    @Test("views of the cluster show the servers in 80 columns, and no problem twice")
    func table() {
        var servers = answer(.open, "db1", epoch: 1, problems: ["its user could not undo transactions there after a failover"]).servers
        (servers[1].role, servers[1].standing, servers[1].missingGTIDSet) = (.left, .undoing, "\(SampleStatus.source):3-14")
        servers[1].problems = ["it cannot become the primary: it does not answer"]
        servers[1].problemCodes = ["server_unsuitable"]
        #expect(ServerTable(servers: servers, alerts: []).lines[2].hasPrefix("db2     gone (was the primary)  "))
        servers[1].reachedBy = ["n1"]
        var table = ServerTable(servers: servers, alerts: [])
        #expect(
            table.lines == [
                "SERVER  ROLE            LAG  MISSING          ADDRESS", "db1     primary         -    0 transactions   db1:3306",
                "db2     left (undoing)  0 s  12 transactions  db2:3306",
            ])
        #expect(table.problems.count == 2 && table.problems[0].hasPrefix("db1: its user"))
        table = ServerTable(
            servers: servers,
            alerts: [AlertAnswer(code: "server_unsuitable", subject: "db2", message: "db2 cannot become the primary", hint: "")])
        #expect(table.problems.count == 1)
        #expect(ServerTable(servers: [], alerts: []).lines.isEmpty)

        let status = try? SampleStatus.status(SampleStatus.json())
        let text = status.map { StatusText(status: $0, palette: Palette(isOn: false), servers: servers).text } ?? ""
        let shown = text.split(separator: "\n", omittingEmptySubsequences: false).drop { !$0.hasPrefix("SERVER") }.prefix { !$0.isEmpty }
        #expect(shown.count == 5 && shown.allSatisfy { $0.count <= 80 }, "\(text)")
    }

    @Test("the primary is a line for scripts")
    func primary() {
        #expect(PrimaryAnswer(server: "db1", address: "db1:3306", epoch: 4, step: .open).line == "db1 db1:3306 4\n")
        #expect(PrimaryAnswer(server: nil, address: nil, epoch: 5, step: .closed).line == nil)
    }

    @Test("the commands are read as they are documented")
    func commands() throws {
        let failover = try #require(try FailoverCommand.parseAsRoot(["--to", "db2", "--force"]) as? FailoverCommand.Now)
        #expect(failover.to == "db2" && failover.force)
        #expect(try FailoverCommand.parseAsRoot([]) is FailoverCommand.Now)
        #expect((try FailoverCommand.parseAsRoot(["auto", "off"]) as? FailoverCommand.Auto)?.state == .off)
        let add = try #require(try ServersCommand.parseAsRoot(["add", "db2", "mysql://k@db2", "--priority", "0"]) as? ServersCommand.Add)
        #expect(add.priority == 0 && add.name == "db2")
        #expect(throws: (any Error).self) { try ServersCommand.parseAsRoot(["add", "db2", "mysql://db2"]) }
        #expect((try ServersCommand.parseAsRoot(["trim", "/var/lib/mysql"]) as? TrimCommand)?.directory == "/var/lib/mysql")
        #expect(try PrimaryCommand.parse(["--follow"]).follow)
        #expect(try PrimaryCommand.parse(["--follow", "--repeat", "5s"]).repeatInterval?.duration == .seconds(5))
        for refused in [["--repeat", "5s"], ["--follow", "--repeat", "0"]] {
            #expect(throws: (any Error).self) { try PrimaryCommand.parse(refused) }
        }
        for (body, json) in [
            (FailoverRequest(), "{}"), (FailoverRequest(to: "db2", force: true, epoch: 3), #"{"epoch":3,"force":true,"to":"db2"}"#),
        ] { #expect(String(decoding: try JSON.encode(body), as: UTF8.self) == json) }
    }
}
