import Common
import Logging
import NodeBase

extension NodeConfiguration {
    /// Logs that the options for the first user have no effect, if the cluster has other users or another password.
    func logIgnoredUser(_ settings: ClusterSettings, _ sealer: Sealer, _ logger: Logger) {
        guard let (name, password) = replicaUser, !settings.users.isEmpty else { return }
        guard let user = settings.users.first(where: { $0.name == name }) else {
            return logger.notice("--replica-user is ignored: the cluster has other users; add this one with kingbus-ctl users add \(name)")
        }
        // The password is empty if the option is not given.
        guard !password.isEmpty, let current = try? sealer.openVerifier(user.sealedVerifier, of: name),
            !current.accepts(password: password)
        else { return }
        logger.notice(
            "--replica-password-file is ignored: the user '\(name)' has another password; change it with kingbus-ctl users passwd \(name)")
    }
}
