import ArgumentParser
import BinlogInput
import ClusterAPI
import Common
import DataRecovery
import FoundationEssentials
import Job
import LogFormat
import LogStore
import Terminal

struct BackupCommand: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "backup",
        abstract: "Back up a node's data directory, even while the node is running.",
        discussion: """
            Run this command on the node's host. The first backup takes as much space as the log. If you specify the same target again, \
            only new segments are copied, and segments that the cluster has purged are deleted from the backup.

            The backup contains the cluster log with all settings, and the file named secret if it is in the data directory. Back up any \
            other files that the node's options refer to separately.

            The backup cannot be restored into the original cluster. To start a new cluster from the backup, run kingbus-ctl recover \
            --force-new-cluster on it.

            EXAMPLES
              sudo -u kingbus kingbus-ctl backup /var/lib/kingbus-shop /backup/kingbus
            """
    )

    @OptionGroup var connection: ConnectionOptions

    @Argument(help: ArgumentHelp("The node's data directory.", valueName: "datadir"), completion: .directory)
    var directory: String

    @Argument(
        help: ArgumentHelp("The backup directory: a new directory, or one that holds an earlier backup.", valueName: "target"),
        completion: .directory)
    var target: String

    /// The result as `--output json` prints it.
    private struct JSONResult: Encodable {
        var copiedBytes: UInt64
        var lastIndex: UInt64
        var gtidSet: String

        enum CodingKeys: String, CodingKey {
            case copiedBytes = "copied_bytes"
            case lastIndex = "last_index"
            case gtidSet = "gtid_set"
        }
    }

    func run() async throws {
        do throws(ToolError) { try copy() } catch {
            error.report(as: connection.output)
            throw ExitCode(error.code.exitCode)
        }
    }

    private func copy() throws(ToolError) {
        // The passwords in the copied log may be encrypted with the secrets from before or after the copy.
        let former = try secrets(in: directory)
        if try !secrets(in: target).isEmpty { try add(former) }
        // This waits until the node has marked its last commits. Otherwise the tools would leave them out of the copy. If the directory cannot
        // be read, the next step reports that.
        _ = try? LogBounds.read(directory)
        let result: LogBackup.Result
        do throws(LogError) { result = try LogBackup(of: directory, in: target).update() } catch { throw ToolError(dataDirectory: error) }
        try add(try secrets(in: directory) + former)
        let gtids = result.recovered.state.map { "\($0.executed)" } ?? ""
        switch connection.output {
        case .json:
            let object = JSONResult(copiedBytes: result.copiedBytes, lastIndex: result.recovered.lastIndex, gtidSet: gtids)
            StandardStreams.write(try JSON.encode(object) + [UInt8(ascii: "\n")])
        case .table:
            var table = Table(["copied", ByteAmount.text(result.copiedBytes)])
            table.add(["last entry", "\(result.recovered.lastIndex)"])
            table.add(["transactions", Wording.set(gtids)])
            if let url = result.recovered.state?.settings.archive?.url {
                table.add(["archive", "\(url) is not copied; a cluster started from this backup begins with archiving paused"])
            }
            StandardStreams.write(Array(table.text.utf8))
        }
    }

    /// The highest number of secrets that a node reads.
    private static let maxSecrets = 16

    /// The lines of the file `secret`; empty if the folder has none.
    private func secrets(in folder: String) throws(ToolError) -> [String] {
        let path = "\(folder)/secret"
        guard FileManager.default.fileExists(atPath: path) else { return [] }
        return try (TextFile.read(path) ?? "").split(whereSeparator: \.isWhitespace).map(String.init)
    }

    /// Writes secrets above those that the copy has from earlier runs. The first one encrypts, and the others only decrypt.
    private func add(_ secrets: [String]) throws(ToolError) {
        var all: [String] = []
        for secret in try secrets + self.secrets(in: target) where !all.contains(secret) { all.append(secret) }
        guard !all.isEmpty else { return }
        do throws(ToolError) {
            var file = try OutputFile(path: "\(target)/secret", mode: 0o600)
            try file.write(Array(all.prefix(Self.maxSecrets).map { $0 + "\n" }.joined().utf8).span.bytes)
            try file.finish()
        } catch { throw ToolError(.failure, "\(error)") }
    }
}
