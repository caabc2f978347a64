import LogFormat
import Logging
import NIOCore
import NodeBase
import Raft

extension Consensus {
    /// Encrypts all passwords in the log with the first secret of the secret file, if this node leads.
    ///
    /// - Parameter members: the members that are known to have this secret. If the membership has changed since, nothing is proposed.
    package func sealAgain(with sealer: Sealer, for members: Membership) {
        loop.preconditionInEventLoop()
        guard !isStopped, raft.role == .leader, !raft.isTransferring, factory.state.membership == members else { return }
        var settings = factory.state.settings
        do throws(NodeError) {
            // What is in the log already, committed or not, is not proposed again.
            guard try sealer.sealAgain(&settings) else { return }
        } catch { return logger.error("failed to encrypt the passwords in the cluster log with the new secret: \(error)") }
        append(settings) { [logger, isLost = sealer.report.lacksClusterSecret] outcome in
            guard case .committed = outcome else { return }
            logger.notice(
                isLost
                    ? "from now on, passwords are encrypted with the secret in the secret file, because no node has the previous secret"
                    : "re-encrypted the passwords in the cluster log with the secret in the first line of the secret file")
        }
        pump()
    }
}
