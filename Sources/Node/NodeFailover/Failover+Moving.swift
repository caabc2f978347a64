import Common
import LogFormat
import MySQLClient
import NodeBase

/// Changes a replica of the nodes that is about to take over from an outside primary, and is not registered yet.
extension Failover {
    /// The client has waited for the replica's backlog already.
    private static let lastTransactionSeconds = 2

    /// Makes the replica read-only, and stops its replication once it has `gtids`. Its channel gets the login of the registered servers,
    /// which it needs after a later failover.
    /// - Returns: its `gtid_executed`; nil if it does not get `gtids` in time, and so still replicates.
    package func stopReplication(at server: RegisteredServer, after gtids: GTIDSet) async throws(NodeError) -> GTIDSet? {
        let login = environment.nodeLogin(of: server.name)
        return try await withLockedSession(server) { (session) throws(ServerTaskError) -> GTIDSet? in
            let wait = "SELECT WAIT_FOR_EXECUTED_GTID_SET('\(gtids)', \(Self.lastTransactionSeconds))"
            guard try session.value(of: wait) == "0" else { return nil }
            try session.makeReadOnly()
            // A read-only primary with semi-sync enabled looks like an operator's decision, and would not be made writable.
            if try session.waitsForACK() == true {
                try session.run("SET GLOBAL \(try session.semiSyncNames()(Requirement.semiSyncSwitch)) = OFF")
            }
            let replica = try session.replica()
            try session.runTogether(["STOP REPLICA"] + (login?.statements(at: replica) ?? []))
            return try session.gtidSet("gtid_executed")
        }
    }

    /// Lets the server replicate again, also after a restart, because it has not become the primary.
    package func resumeReplication(at server: RegisteredServer) async throws(NodeError) {
        try await withLockedSession(server) { (session) throws(ServerTaskError) in
            try session.runTogether(["RESET PERSIST IF EXISTS skip_replica_start", "START REPLICA"])
        }
    }
}
