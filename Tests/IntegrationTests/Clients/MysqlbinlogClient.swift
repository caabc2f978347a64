import TestSupport

/// mysqlbinlog, which reads all files of a server to the end of the last.
struct MysqlbinlogClient: MatrixClient {
    let name: String
    let takesOtherNodes = true
    private let executable: String
    private let mode: Mode
    private let space: NetworkNamespace

    /// How it reads, and what it writes.
    private struct Mode: CustomStringConvertible {
        let isByGTID: Bool
        /// Copies the files instead of decoding them.
        let isRaw: Bool
        /// Waits for new events at the end of the last file.
        let follows: Bool
        /// No two readers may have the same one.
        let serverID: Int

        var description: String {
            "mysqlbinlog \(isByGTID ? "by GTID" : "by position")\(isRaw ? " --raw" : "") \(follows ? "--stop-never" : "--to-last-log")"
        }

        func arguments(_ node: NodeProcess, _ folder: TemporaryFolder) -> [String] {
            [
                "--read-from-remote-source=BINLOG-DUMP-\(isByGTID ? "" : "NON-")GTIDS", "--host=\(node.address)",
                "--port=\(node.mysqlPort)", "--user=\(MySQLServer.Account().name)", "--connection-server-id=\(serverID)",
                follows ? "--stop-never" : "--to-last-log",
            ] + (isRaw ? ["--raw", "--result-file=\(folder.path)/"] : ["--verbose", "--result-file=\(folder.path("text"))"])
                + ["binlog.000001"]
        }
    }

    /// One client for each remote mode.
    static func all(of site: Site) async throws -> [any MatrixClient] {
        let space = site.network.outside.space
        let executable = try await RealServers.program("mysqlbinlog")
        var clients: [any MatrixClient] = []
        for follows in [false, true] {
            for isByGTID in [false, true] {
                for isRaw in [false, true] {
                    let mode = Mode(isByGTID: isByGTID, isRaw: isRaw, follows: follows, serverID: 101 + clients.count)
                    if follows {
                        clients.append(
                            ReaderClient("\(mode)", in: space, endsWithConnection: true) { (executable, mode.arguments($0, $1)) })
                    } else {
                        clients.append(MysqlbinlogClient(name: "\(mode)", executable: executable, mode: mode, space: space))
                    }
                }
            }
        }
        return clients
    }

    func start(at node: NodeProcess) async throws {}

    func receive(_ rows: MatrixRows, from node: NodeProcess, within deadline: Duration) async throws -> Bool {
        let folder = try TemporaryFolder("mysqlbinlog")
        let (executable, arguments) = NetworkNamespace.command(executable, mode.arguments(node, folder), in: space)
        let password = MySQLServer.Account().password
        try await Command.succeed(executable, arguments, environment: ["MYSQL_PWD": password], within: deadline)
        guard try rows.areAll(in: folder) else { throw CommandFailed(description: "\(name) was not given all rows") }
        return false
    }
}
