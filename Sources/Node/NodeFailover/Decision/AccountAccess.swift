import LogFormat
import MySQLClient

/// Finds the accounts that a registered server locks out, because their authentication plugin is inactive there.
///
/// Many sites have old accounts that nobody uses. So an account counts only if it can log in to the primary, or has been seen to log in.
/// Only an account for which both hold keeps readers and a switchover away from a server. Nothing here excludes a server from a failover:
/// the operator can convert an account in seconds, but only if there is a primary.
package struct AccountAccess: Sendable {
    /// The most user names that the log stores. One name is enough to protect a server's clients.
    static let maxRecordedUsers: Int = 64

    let settings: FailoverSettings
    /// From the last response of each server, however old. A failover needs those of the primary that has failed.
    let accounts: [String: ServerAccounts]

    /// Whether the user of an account has been seen to log in to any server.
    package func isInUse(_ account: ServerAccounts.Account) -> Bool {
        settings.usersSeen.contains(account.user) || accounts.values.contains { $0.usersSeen.contains(account.user) }
    }

    /// The accounts that a server refuses, although they are in use or could log in to the primary. Those in use come first.
    package func lockedOut(at name: String) -> [ServerAccounts.Account] {
        guard let refused = accounts[name]?.refused, !refused.isEmpty else { return [] }
        let plugins = pluginsOfPrimary(before: name)
        return refused.filter(isInUse) + refused.filter { !isInUse($0) && plugins.contains($0.plugin) }
    }

    /// Why the application would fail at a server although it works at the primary, as a clause; nil if nothing shows that.
    package func reasonToAvoid(_ name: String) -> String? {
        guard let refused = accounts[name]?.refused, !refused.isEmpty else { return nil }
        let plugins = pluginsOfPrimary(before: name)
        return refused.first { plugins.contains($0.plugin) && isInUse($0) }.map {
            "it locks out the account \($0.name), because the plugin \($0.plugin) is not active there"
        }
    }

    /// The plugins that are active at the primary, and inactive at this server.
    package func missingPlugins(at name: String) -> Set<String> {
        accounts[name].map { pluginsOfPrimary(before: name).subtracting($0.activePlugins) } ?? []
    }

    /// The active plugins of the primary. For the primary itself, and between two primaries, they are those of the former primary.
    private func pluginsOfPrimary(before name: String) -> Set<String> {
        guard let step = settings.primary else { return [] }
        let open = settings.openPrimary?.name
        guard name != open else { return accounts[step.former]?.activePlugins ?? [] }
        // A node that has started after the primary's failure knows only the other servers.
        return accounts[open ?? step.former]?.activePlugins ?? Set(accounts.values.flatMap(\.activePlugins))
    }

    /// What ``FailoverSettings/usersSeen`` should be. A name is dropped when no server has an account of this user with an optional plugin.
    var usersToRecord: [String] {
        guard settings.openPrimary.flatMap({ accounts[$0.name] })?.areListed == true else { return settings.usersSeen }
        let kept = settings.usersSeen.filter { user in accounts.values.contains { $0.users.contains(user) } }
        guard kept.count < Self.maxRecordedUsers else { return kept }
        let new = Set(accounts.values.flatMap(\.usersSeen)).subtracting(kept).sorted()
        return (kept + new.prefix(Self.maxRecordedUsers - kept.count)).sorted()
    }
}

extension FailoverDecision {
    package var accountAccess: AccountAccess {
        AccountAccess(settings: view.settings, accounts: view.servers.compactMapValues(\.lastAccounts))
    }

    /// A reporting tool logs in only to a replica, and that replica restarts for its upgrade. MySQL then forgets the logins, and does not
    /// count the refused ones, so the log keeps the names. The entry waits for an open primary, so that it delays no failover.
    var trackLogins: Action? {
        guard view.hasLevelNine, view.settings.primary?.step == .open else { return nil }
        let users = accountAccess.usersToRecord
        return users == view.settings.usersSeen ? nil : .change(.usersSeen(users))
    }
}
