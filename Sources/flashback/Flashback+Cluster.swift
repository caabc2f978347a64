import BinlogInput
import ClusterAPI
import ClusterSetup
import Common
import Glibc
import Job
import LogFormat
import MySQLWire
import NIOCore
import NIOPosix
import Terminal
import Undo

/// The questions to a cluster, for `--cluster` and `--not-in`.
extension Flashback {
    /// Asks the nodes, and waits for the answers.
    ///
    /// - Parameter option: The one that has named the cluster.
    func ask<Answer: Sendable>(
        _ access: ClusterAccess, for option: String, _ question: @escaping @Sendable (AdminClient) async throws(ToolError) -> Answer
    ) throws(ToolError) -> Answer {
        let result: Result<Answer, ToolError>
        do {
            result = try MultiThreadedEventLoopGroup.singleton.any().makeFutureWithTask { [logLevel] in
                do throws(ToolError) {
                    return .success(
                        try await AdminClient.with(
                            access.endpoints, token: try access.tokenFile.map(SecretFile.read), authority: access.authority,
                            tool: "flashback",
                            option: option, logLevel: logLevel, question))
                } catch { return .failure(error) }
            }.wait()
        } catch { throw ToolError(.failure, file: option, "the cluster cannot be asked: \(error)") }
        do { return try result.get() } catch {
            // If a node calls the request wrong, the user's command line is not the cause.
            throw ToolError(error.code == .usage ? .failure : error.code, file: option, error.description)
        }
    }

    /// Finds the nodes of a cluster, and the place in its log or archive at which the selection begins.
    ///
    /// - Returns: nil if the selection begins before them. The primary's binlog may reach further back.
    func clusterLog(of name: String, selecting filter: TransactionFilter, logLine: (LogLevel, String) -> Void) throws(ToolError)
        -> ClusterLog?
    {
        let access = try access(to: name)
        let (since, gtids) = (filter.since, filter.included)
        let (ports, tls, start) = try ask(access, for: "--cluster") { client async throws(ToolError) in
            let status: StatusAnswer = try await client.call(API.status)
            return (status.mysqlPorts, client.tlsOfMySQLPorts(status), try await Self.beginning(since: since, of: gtids, client))
        }
        guard let (seconds, skipped) = start else {
            logLine(
                .warning, "the log and the archive of \(name) do not have the beginning of the selection, so the server's binlog is read")
            return nil
        }
        var nodes: [MySQLURL] = []
        for port in ports {
            guard var url = try? MySQLURL(parsing: "mysql://@\(port)").completed(by: tls) else { continue }
            url.user = "\(ClusterAccess.replicaUser)+since=\(CompactTime.text(seconds))"
            nodes.append(url)
        }
        return ClusterLog(nodes: nodes, passwordFile: access.replicaPasswordFile, skipped: skipped)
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
        let seconds = min(microseconds / 1_000_000, CompactTime.latest)
        let cut = try await client.locate(.time(seconds * 1_000_000)).decoded()
        let skipped = (try? GTIDSet(parsing: cut.gtidSetBefore)) ?? GTIDSet()
        return gtids == nil && cut.previous == nil && !skipped.isEmpty ? nil : (seconds, skipped)
    }

    private func access(to name: String) throws(ToolError) -> ClusterAccess {
        let known = KnownClusters()
        let file = try known.path(of: name).map { (path) throws(ToolError) in
            try ConfigurationFile(reading: path, home: Environment()["HOME"])
        }
        guard let file, let admin = file[.admin] else {
            throw ToolError(
                .usage, file: "--cluster", "the cluster \(name) is not known here",
                hint: "kingbus-ctl apply FILE makes it known" + (known.names.isEmpty ? "" : "; known are \(Wording.list(known.names))"))
        }
        var access = ClusterAccess(
            endpoints: try AdminClient.endpoints(parsing: admin), tokenFile: tokenFile ?? file[.tokenFile],
            authority: tlsCa ?? file[.authority])
        // The machine of a node has the password beside the other files of its bundle.
        let installed = "\(NodeBundle.folder)/\(name)/\(NodeBundle.File.replicaPassword.rawValue)"
        access.replicaPasswordFile = file[.replicaPasswordFile] ?? (Glibc.access(installed, R_OK) == 0 ? installed : nil)
        return access
    }
}
