import LogFormat
import MySQLClient
import NIOCore

/// What the node reports to `kingbus-ctl proxy` from its last poll of each MySQL server, so that the proxy can route writers and readers.
extension Failover {
    /// Whether a server's last response shows that it accepts writes, and the time of that poll; nil if it does not respond. A primary
    /// whose commits wait for an ACK counts as writable, because a proxy has no better server for the writers.
    package func writability(of server: RegisteredServer) -> (isWritable: Bool, askedAt: NIODeadline)? {
        monitor.responses[server.name].map { response in
            (response.facts.serverUUID == server.serverUUID && !response.facts.isReadOnly && !response.facts.isOffline, response.queriedAt)
        }
    }

    /// Whether a server's last response, however old, shows that it accepts writes.
    package func wasWritable(_ name: String) -> Bool { monitor.lastResponses[name]?.facts.isReadOnly == false }

    /// Whether a server had reached `max_connections` at its last poll.
    package func isFull(_ name: String) -> Bool { healthCheck(of: name).response?.facts.hasFreeConnection == false }

    /// The replication lag of a replica, in seconds; nil if clients should not read from it, or its lag is not known.
    package func lagSeconds(ofReadable name: String) -> UInt64? {
        let check = healthCheck(of: name)
        guard let response = check.response, let lag = response.progress.lagSeconds(of: response.facts, behind: check.log) else {
            return nil
        }
        return check.reasonNotToRead(from: name, maxLag: lag) == nil ? lag : nil
    }
}
