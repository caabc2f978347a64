import ArgumentParser
import ClusterAPI
import Common
import Job
import Terminal

struct TrimCommand: CtlCommand {
    static let configuration = CommandConfiguration(
        commandName: "trim",
        abstract: "Removes what only a crashed primary has from its binary log, before it starts again.",
        discussion: """
            Run this on the server's machine before each start of mysqld, as the same user:

              ExecStartPre=-/usr/bin/kingbus-ctl servers trim /var/lib/mysql

            If another server has become the primary, the last transactions of the crashed one may be missing in the cluster. The server has not \
            reported them to clients as done. This command removes them from the last file of the binary log, and keeps them in a file named \
            kingbus-cut-….binlog in the data directory. MySQL then rolls them back, and the server can replicate at once.

            Nothing is changed if the server was shut down in good order, is still the primary, has accepted clients since it was replaced, or \
            if the cluster does not answer. The server can start in any case. A binary log that is encrypted (binlog_encryption=ON) cannot be trimmed.

            EXIT CODES
              0 the transactions were removed, or nothing had to be; 1 the server's files cannot be used
            """
    )

    @OptionGroup var connection: ConnectionOptions

    @Argument(help: ArgumentHelp("The server's data directory.", valueName: "datadir"))
    var directory: String

    @Option(
        help: ArgumentHelp("The file of the server's log_bin_index. (default: the one in the data directory)", valueName: "file"))
    var logBinIndex: String?

    @Option(
        help: ArgumentHelp("After a crash, the longest time to wait for a node and for the failover. (default: 30s)", valueName: "time"),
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
        } catch { throw ToolError(.failure, "nothing was cut: \(error)") }
        switch connection.output {
        case .json: StandardStreams.write(try JSON.encode(result) + [UInt8(ascii: "\n")])
        case .table:
            if let file = result.keptIn {
                StandardStreams.write(Array("cut from the binary log: \(result.gtidSet)\nkept in \(file)\n".utf8))
            }
        }
        if let reason = result.reason {
            let level = result.needsAttention ? LogLevel.warning : .notice
            level.logLine("nothing was cut: \(reason)", tool: "kingbus-ctl", threshold: connection.logLevel)
        }
        return .success
    }
}
