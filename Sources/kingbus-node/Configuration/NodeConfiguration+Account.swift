import Common
import LogFormat
import Logging
import MySQLWire
import NodeBase

extension NodeConfiguration {
    /// Logs that the options for the first user have no effect, if the cluster has other users or another password.
    func logIgnoredUser(_ settings: ClusterSettings, _ sealer: Sealer, _ logger: Logger) {
        guard let (name, password) = replicaUser, !settings.users.isEmpty else { return }
        guard let user = settings.users.first(where: { $0.name == name }) else {
            return logger.notice(
                "--replica-user is ignored: the cluster already has users; add this user with kingbus-ctl users add \(ShellText.word(name))"
            )
        }
        // The password is empty if the option is not given.
        guard !password.isEmpty, let current = try? sealer.openVerifier(user.sealedVerifier, of: name),
            !current.accepts(password: password)
        else { return }
        logger.notice(
            """
            --replica-password-file is ignored: the user '\(name)' has a different password; \
            change it with kingbus-ctl users passwd \(ShellText.word(name))
            """
        )
    }

    /// Logs that the upstream's password in the options has no effect, if the cluster has stored another one.
    func logIgnoredUpstreamPassword(_ state: LogState, _ sealer: Sealer, _ logger: Logger) {
        let stored = state.settings.upstream
        guard let upstreamPassword, !stored.urls.isEmpty,
            let current = stored.sealedPassword.isEmpty ? [] : try? sealer.open(stored.sealedPassword, label: Sealer.serverPasswordLabel),
            SecretBytes(current) != upstreamPassword
        else { return }
        // Until the first event has arrived, each new leader stores its own options: see `Seeder`.
        let isStoredByLeader = state.epoch == 0 && state.settings.failover.primary == nil && !upstreamURLs.isEmpty
        guard !isStoredByLeader || state.membership.members.count > 1 else { return }
        let command = state.settings.failover.primary == nil ? "upstream set URL" : "servers add NAME URL"
        logger.notice(
            """
            the configured upstream password (--upstream-password-file) is \
            ignored\(isStoredByLeader ? " unless this node is the leader" : ""): \
            the cluster has stored a different one; change it with kingbus-ctl \(command) --password-file FILE
            """)
    }

    /// Logs that `--cluster-name`, `--server-id` and `--server-uuid` have no effect, if the cluster was created with other values.
    func logIgnoredIdentity(_ state: LogState, _ logger: Logger) {
        if let clusterName, clusterName != state.settings.name {
            let name = state.settings.name.isEmpty ? "has no name; set one with kingbus-ctl apply" : "is named \(state.settings.name)"
            logger.notice("--cluster-name \(clusterName) is ignored: the cluster \(name)")
        }
        if let serverID, serverID != state.serverID {
            logger.notice("--server-id \(serverID) is ignored: the cluster was created with \(state.serverID)")
        }
        if let serverUUID, serverUUID != state.serverUUID {
            logger.notice("--server-uuid \(serverUUID) is ignored: the cluster was created with \(state.serverUUID)")
        }
    }
}
