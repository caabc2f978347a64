import Common
import LogFormat
import MySQLClient
import NodeFailover

/// The alert `server_accounts`, about a server that refuses accounts because their authentication plugin is inactive there.
extension ServerOverview {
    func accountsAlert(_ server: RegisteredServer, _ facts: ObservedServer) -> ServerAlert? {
        let access = decision.accountAccess
        let accounts = access.lockedOut(at: server.name)
        guard let first = accounts.first else { return nil }
        let plugins = Set(accounts.map(\.plugin))
        let effect =
            if isPrimary(server) {
                ""
            } else if access.reasonToAvoid(server.name) != nil {
                "; it gets no read connections, and a switchover to it is refused"
            } else {
                "; it ranks lower in a failover"
            }
        let use = access.isInUse(first) ? "\(first.name) has been seen to log in" : "none of them has been seen to log in"
        let activation = Self.activation(of: plugins, at: server.name, facts).map { " Or \($0)." } ?? ""
        return ServerAlert(
            code: .serverAccounts,
            predicate: (isPrimary(server) ? "is the primary, and " : "")
                + "locks out accounts because their plugin (\(plugins.sorted().joined(separator: ", ").onOneLine)) is not active there: "
                + "\(accounts.brief); \(use)\(effect)",
            hint: ServerAccounts.conversion(of: first.name) + activation)
    }

    /// A sentence with a leading space for the refusal of a switchover; empty if none of these servers locks out an account that is in use.
    func accountsAdvice(for servers: [RegisteredServer]) -> String {
        let access = decision.accountAccess
        guard let name = servers.first(where: { access.reasonToAvoid($0.name) != nil })?.name else { return "" }
        return " To switch over to \(name), first convert or drop the accounts that it locks out, as kingbus-ctl status shows."
    }

    /// A sentence with a trailing space for an applier that has stopped at a statement about an account whose plugin is inactive; otherwise
    /// empty. The server then needs no new data.
    func pluginAdvice(for server: RegisteredServer, _ facts: ObservedServer) -> String {
        guard facts.channel?.lacksPlugin == true,
            let activation = Self.activation(of: decision.accountAccess.missingPlugins(at: server.name), at: server.name, facts)
        else { return "" }
        return "To avoid a re-clone, \(activation). "
    }

    /// How to activate the plugins, as the end of a sentence; nil if there are none, or if the server's release no longer has one of them.
    private static func activation(of plugins: Set<String>, at name: String, _ facts: ObservedServer) -> String? {
        let native = ServerAccounts.nativePlugin
        guard !plugins.isEmpty, !plugins.contains(native) || facts.release < ServerVersion(9, 0, 0) else { return nil }
        let steps = plugins.sorted().map { plugin in
            plugin == native
                ? "add \(native)=ON to the my.cnf of \(name), and restart the server" : "install the plugin \(plugin.onOneLine) on \(name)"
        }
        return steps.joined(separator: "; ")
    }
}
