import LogFormat
import MySQLClient

@testable import NodeFailover

/// The application's account has a plugin that is inactive at db3.
extension FailoverSimulation {
    private static let account = ServerAccounts.Account(user: "app", host: "%", plugin: ServerAccounts.nativePlugin)

    /// The servers forget the login as soon as the log has it, so that only the log can protect the account.
    func accounts(at name: String) -> ServerAccounts {
        ServerAccounts(
            activePlugins: name == "db3" ? [] : [Self.account.plugin], unlocked: [Self.account],
            loggedIn: settings.failover.usersSeen.isEmpty ? [Self.account.user] : [])
    }

    func checkAccounts(_ view: FailoverDecision.View) {
        guard hasOldAccount, view["db3"].lastAccounts != nil, let primary = settings.failover.openPrimary?.name, primary != "db3",
            view[primary].lastAccounts != nil, FailoverDecision(view).accountAccess.reasonToAvoid("db3") == nil
        else { return }
        fail("db3 would get the clients that it locks out")
    }
}
