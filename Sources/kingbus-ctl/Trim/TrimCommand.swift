import ArgumentParser
import ClusterAPI
import Common
import Job
import Terminal

struct TrimCommand: CtlCommand {
    static let configuration = CommandConfiguration(
        commandName: "trim",
        abstract: "Remove unacknowledged transactions from a crashed primary's binlog before it restarts.",
        discussion: """
            Run this command on the server's host before each start of mysqld, as the same user:

              ExecStartPre=-/usr/bin/kingbus-ctl servers trim /var/lib/mysql

            If another server has been promoted, the cluster may not have the last transactions of the crashed primary. These transactions \
            were never confirmed to clients. The command removes them from the last binlog file and saves them in kingbus-cut-….binlog in \
            the data directory. MySQL then rolls them back during crash recovery, and the server can replicate immediately.

            Nothing is changed in any of these cases: the server was shut down cleanly; it is still the primary; it has accepted clients \
            since it was replaced; the cluster does not respond. The server can start in any case. An encrypted binlog \
            (binlog_encryption=ON) cannot be trimmed.

            EXIT CODES
              0 the transactions were removed, or there was nothing to remove, 1 the server's files cannot be used
            """
    )

    @OptionGroup var connection: ConnectionOptions

    @Argument(help: ArgumentHelp("The MySQL server's data directory.", valueName: "datadir"))
    var directory: String

    @Option(
        help: ArgumentHelp("The server's log_bin_index file. (default: the one in the data directory)", valueName: "file"))
    var logBinIndex: String?

    @Option(
        help: ArgumentHelp("After a crash, the maximum time to wait for a node and for the failover. (default: 30s)", valueName: "time"),
        transform: WaitTime.init(typed:))
    var timeout: WaitTime?

    func run(_ client: AdminClient) async throws(ToolError) -> CtlOutcome {
        let result: BinlogTrim.Result
        do {
            result = try await BinlogTrim(directory: directory, index: logBinIndex, timeout: timeout?.duration ?? .seconds(30)).run(
                servers: { () async throws(ToolError) in try await client.call(API.servers) },
                claim: { (name, content) async throws(ToolError) in
                    try await client.call(API.trimServer(name), content)
                })
        } catch { throw ToolError(.failure, "failed to trim the binlog: \(error)") }
        switch connection.output {
        case .json: StandardStreams.write(try JSON.encode(result) + [UInt8(ascii: "\n")])
        case .table:
            if let file = result.keptIn {
                StandardStreams.write(Array("trimmed from the binlog: \(result.gtidSet)\nsaved in \(file)\n".utf8))
            }
        }
        if let reason = result.reason {
            let level = result.needsAttention ? LogLevel.warning : .notice
            level.logLine(
                "the binlog was left unchanged, and mysqld can start: \(reason)", tool: "kingbus-ctl", threshold: connection.logLevel)
        }
        return .success
    }
}
