import ClusterAPI
import Common
import LogFormat
import MySQLClient
import NIOCore
import NodeAdmin
import Testing

@testable import NodeFailover
@testable import NodeStatus

enum AccountSamples {
    /// A server with the account `app`.
    ///
    /// - Parameters:
    ///   - isActive: whether the account's plugin is active.
    ///   - isConverted: whether the account has the default plugin instead.
    static func accounts(isActive: Bool, isSeen: Bool = false, isConverted: Bool = false) -> ServerAccounts {
        let account = ServerAccounts.Account(user: "app", host: "%", plugin: ServerAccounts.nativePlugin)
        return ServerAccounts(
            activePlugins: isActive ? ["caching_sha2_password", account.plugin] : ["caching_sha2_password"],
            unlocked: isConverted ? [] : [account], loggedIn: isSeen ? ["app", "root"] : ["root"])
    }
}

/// A server refuses accounts whose authentication plugin is inactive there.
@Suite struct AccountAccessTests {
    /// - Parameters:
    ///   - inactive: the servers at which the plugin of `app` is inactive.
    ///   - isReplaced: whether db2 has replaced db1 as the primary.
    private func overview(inactive: Set<String>, isRecorded: Bool, isReplaced: Bool = false) -> ServerOverview {
        ServerSamples.overview { settings in
            settings.failover.usersSeen = isRecorded ? ["app"] : []
            if isReplaced { ServerSamples.replace(&settings) }
        } seen: { view in
            if isReplaced { ServerSamples.replaced(&view) }
            for name in ServerSamples.names { view[name].lastAccounts = AccountSamples.accounts(isActive: !inactive.contains(name)) }
        }
    }

    private func alerts(_ overview: ServerOverview) -> [AlertAnswer] { overview.alerts.filter { $0.code == "server_accounts" } }

    private func reasonNotToRead(from name: String, _ overview: ServerOverview) -> String? {
        let response = ServerMonitor.Response(facts: ServerSamples.facts(name), queriedAt: .now())
        var check = HealthCheck(settings: overview.settings, log: overview.view.log, response: response)
        check.accounts = overview.view.servers.compactMapValues(\.lastAccounts)
        return check.reasonNotToRead(from: name, maxLag: nil)
    }

    @Test(arguments: [true, false])
    func `each such replica is an alert, but only an account in use keeps readers and a switchover away`(isInUse: Bool) throws {
        let overview = overview(inactive: ["db2"], isRecorded: isInUse)
        let alert = try #require(alerts(overview).first)
        #expect(overview.alerts.count == 1 && alert.subject == "db2" && alert.message.contains("(mysql_native_password)"))
        #expect(alert.hint.contains("ALTER USER 'app'@'%' IDENTIFIED WITH caching_sha2_password"))
        #expect((reasonNotToRead(from: "db2", overview) != nil) == isInUse && reasonNotToRead(from: "db3", overview) == nil)
        let refusal = try overview.plan(for: FailoverRequest(to: "db2", force: nil)).refusal
        #expect((refusal?.contains("locks out the account 'app'@'%'") == true) == isInUse, "\(refusal ?? "")")
        #expect(try overview.plan(for: FailoverRequest(to: nil, force: nil)).next == "db3")
    }

    @Test func `a forced failover promotes such a server, and warns`() throws {
        let plan = try overview(inactive: ["db2"], isRecorded: true).plan(for: FailoverRequest(to: "db2", force: true))
        #expect(plan.next == "db2" && plan.warning?.contains("although it locks out the account") == true)
    }

    @Test func `an account that has never been able to log in is no alert`() {
        #expect(overview(inactive: Set(ServerSamples.names), isRecorded: false).alerts.isEmpty)
        #expect(overview(inactive: ["db1", "db2"], isRecorded: false).alerts.isEmpty)
    }

    @Test func `a replica keeps its readers and can take over if the primary refuses the account, too`() throws {
        let overview = overview(inactive: Set(ServerSamples.names), isRecorded: true)
        #expect(alerts(overview).first?.message.hasPrefix("db1 is the primary, and locks out") == true)
        #expect(reasonNotToRead(from: "db2", overview) == nil)
        #expect(try overview.plan(for: FailoverRequest(to: "db2", force: nil)).refusal == nil)
    }

    @Test(arguments: [true, false])
    func `the alert stays after a promotion, and for an account in use also after the last upgrade`(isInUse: Bool) {
        #expect(alerts(overview(inactive: ["db2"], isRecorded: isInUse, isReplaced: true)).map(\.subject) == ["db2"])
        let upgraded = overview(inactive: Set(ServerSamples.names), isRecorded: isInUse, isReplaced: true)
        #expect(alerts(upgraded).contains { $0.subject == "db2" } == isInUse)
    }

    @Test(arguments: ["8.4.2", "9.7.4"])
    func `the plugin is advised only for a release that has it`(version: String) {
        var overview = overview(inactive: ["db2"], isRecorded: true)
        overview.view["db2"].facts?.version = version
        #expect(alerts(overview).first?.hint.contains("mysql_native_password=ON") == (version == "8.4.2"))
    }

    @Test func `a missing privilege is advice, and no alert`() {
        let overview = ServerSamples.overview(seen: { view in
            for name in ServerSamples.names {
                let accounts = ServerAccounts(activePlugins: name == "db1" ? [ServerAccounts.nativePlugin] : [], unlocked: nil)
                view[name].lastAccounts = accounts
                view[name].facts?.accounts = accounts
                view[name].facts?.grants = Grants(["GRANT ALL PRIVILEGES ON *.* TO `k`@`%`"])
            }
        })
        #expect(overview.alerts.isEmpty)
        #expect(overview.answer.servers.map { $0.problems.contains { $0.contains("ON mysql.user TO") } } == [true, false, false])
    }

    @Test func `a login over the socket is no sign of an application`() {
        let root = ServerAccounts.Account(user: "root", host: "localhost", plugin: "auth_socket")
        #expect(ServerAccounts(activePlugins: ["auth_socket"], unlocked: [root], loggedIn: ["root"]).usersSeen.isEmpty)
    }

    @Test func `the log has a limited number of names, and they do not change with each new login`() {
        let users = (100..<300).map { "u\($0)" }
        let accounts = ServerAccounts(
            activePlugins: [], unlocked: users.map { ServerAccounts.Account(user: $0, host: "%", plugin: "p") }, loggedIn: Set(users))
        func record(after recorded: [String]) -> [String] {
            let settings = ServerSamples.settings { $0.failover.usersSeen = recorded }
            return AccountAccess(settings: settings.failover, accounts: ["db1": accounts]).usersToRecord
        }
        let first = record(after: ["u299"])
        #expect(first.count == AccountAccess.maxRecordedUsers && first.last == "u299" && record(after: first) == first)
    }
}
