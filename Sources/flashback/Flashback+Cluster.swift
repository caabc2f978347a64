import BinlogInput
import ClusterAPI
import ClusterSetup
import Common
import LogFormat
import MySQLWire
import Terminal
import Undo

/// The questions to a cluster, for `--cluster`.
extension Flashback {
    /// Finds the nodes of a cluster, and the place in its log or archive at which the selection begins.
    ///
    /// - Returns: nil if the selection begins before them. The primary's binlog may reach further back.
    func clusterLog(of name: String, selecting filter: TransactionFilter, logLine: (LogLevel, String) -> Void) throws(ToolError)
        -> ClusterLog?
    {
        var access = try KnownClusters().access(to: name)
        (access.tokenFile, access.authority) = (tokenFile ?? access.tokenFile, tlsCa ?? access.authority)
        let (since, gtids) = (filter.since, filter.included)
        let (ports, tls, start) = try access.ask(as: "flashback", for: "--cluster", logLevel: logLevel) { client async throws(ToolError) in
            let status: StatusAnswer = try await client.call(API.status)
            return (status.mysqlPorts, client.tlsOfMySQLPorts(status), try await Self.beginning(since: since, of: gtids, client))
        }
        guard let (seconds, skipped) = start else {
            logLine(
                .warning, "the cluster log and archive of \(name) do not cover the start of the selection; reading the server's binlog")
            return nil
        }
        var nodes: [MySQLURL] = []
        for port in ports {
            guard var url = try? MySQLURL(parsing: "mysql://@\(port)").completed(by: tls) else { continue }
            url.user = BinlogServer.user(ClusterAccess.replicaUser, since: seconds)
            nodes.append(url)
        }
        return ClusterLog(
            nodes: nodes, passwordFile: access.replicaPasswordFile, passwordHint: NodeBundle.passwordHint(cluster: access.name ?? name),
            skipped: skipped)
    }

    /// The time in seconds since 1970 at which a dump must begin, and the transactions that it leaves out; nil if the log begins later.
    private static func beginning(since: UInt64?, of gtids: GTIDSet?, _ client: AdminClient) async throws(ToolError) -> (UInt64, GTIDSet)? {
        var microseconds = gtids == nil ? since ?? 0 : .max
        for entry in gtids?.entries ?? [] {
            guard let range = entry.ranges.first, let first = GTID(source: entry.source, tag: entry.tag, number: range.lowerBound) else {
                continue
            }
            do throws(ToolError) {
                let found = try await client.locate(.gtid(first)).decoded()
                microseconds = min(microseconds, found.transaction?.microseconds ?? 0)
            } catch {
                guard error.has(.gtidPurged) || error.has(.gtidUnknown) else { throw error }
                return nil
            }
        }
        var seconds = min(microseconds / 1_000_000, CompactTime.latest)
        if gtids != nil { seconds -= min(seconds, ClusterLog.secondsBefore) }
        let point = try await client.locate(.time(seconds * 1_000_000)).decoded()
        let skipped = (try? GTIDSet(parsing: point.gtidSetBefore)) ?? GTIDSet()
        return gtids == nil && point.previous == nil && !skipped.isEmpty ? nil : (seconds, skipped)
    }
}
