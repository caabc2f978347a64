import Common
import MySQLClient
import MySQLWire

/// Lets a server replicate transactions that it wrote itself, after a crash or a restore from an older copy. See ``BorrowedServerID``.
extension ServerSession {
    /// How long one task waits for the server, in seconds. It goes on replicating until its next task.
    private static let recoverySeconds: Double = 3

    /// Replicates with a temporary `server_id` until the server has `lost` and `required`, and then stops replication and restores its id.
    /// It throws while the server is still catching up, and the task is repeated. `required` counts, too, because the empty transactions
    /// that the server has injected as the primary carry its id under other servers' GTIDs.
    func recoverOwnTransactions(_ lost: GTIDSet, until required: GTIDSet) throws(ServerTaskError) {
        if !lost.isEmpty, try ownServerID() == nil { try borrowServerID(toRecover: lost) }
        guard let ownID = try ownServerID() else { return }
        let channel = try defaultChannel()
        if !channel.isReceiving || !channel.isApplying { try startReplication() }
        do throws(ServerTaskError) {
            try wait(for: required.union(lost), seconds: Self.recoverySeconds, "it is still recovering its lost transactions")
        } catch {
            // A node refuses even the temporary id: the server has later transactions, or needs purged ones. A dump that had run before
            // this task may have ended for a passing cause.
            guard !channel.isReceiving, case let now = try defaultChannel(), now.isRefusedDump else { throw error }
            for statement in BorrowedServerID.statements(restoring: ownID) { try run(statement) }
            throw needingCopy("it cannot replicate the transactions that it has lost: \(now.receiverError)")
        }
        for statement in BorrowedServerID.statements(restoring: ownID) { try run(statement) }
    }

    private func ownServerID() throws(ServerTaskError) -> UInt32? {
        try value(of: "SELECT @@GLOBAL.init_connect").flatMap(BorrowedServerID.ownID(in:))
    }

    private func borrowServerID(toRecover lost: GTIDSet) throws(ServerTaskError) {
        let replica = try replica()
        var reason: String?
        if !lost.committed(at: target.serverUUID).isEmpty {
            do throws(ClientError) { reason = try BorrowedServerID.reasonNotToRecover(replica.facts, over: connection) } catch {
                throw ServerTaskError(reason: "failed to read its binlog: \(error.reason)")
            }
        }
        if let reason { throw needingCopy(reason) }
        try run(DefaultChannel.stop)
        // A copy from before the registration has its former source. Only a node checks that the server has no later transactions.
        if target.hasOtherSource {
            guard let login = target.login else { throw ServerTaskError(reason: "its replication source is not a Kingbus node") }
            try runTogether(login.statements(at: replica))
        }
        for statement in BorrowedServerID.statements(borrowingAt: replica.facts) { try run(statement) }
    }

    private func needingCopy(_ problem: String) -> ServerTaskError {
        let sentence = problem.hasSuffix(".") ? problem : problem + "."
        return ServerTaskError(reason: "\(sentence) \(Remedy(needsCopy: true).hint(at: target.name))", needsOperator: true)
    }
}
