import ArgumentParser
import BinlogInput
import BinlogReader
import ClusterAPI
import Common
import DataRecovery
import Job
import LogFormat
import LogStore
import Terminal

struct BackupCommand: ReportingCommand {
    static let configuration = CommandConfiguration(
        commandName: "backup",
        abstract: "Back up a node's data directory, even while the node is running.",
        discussion: """
            Run this command on the node's host. The first backup takes as much space as the log. If you specify the same target again, \
            only new segments are copied, and segments that the cluster has purged are deleted from the backup.

            The backup contains the cluster log with all settings, and is encrypted if the log is. It never contains the secret file, \
            without which an encrypted log and the stored passwords are lost. Keep a copy of that file in another place.

            The backup cannot be restored into the original cluster. To start a new cluster from the backup, run kingbus-ctl recover \
            --force-new-cluster on it.

            EXAMPLES
              sudo -u kingbus kingbus-ctl backup /var/lib/kingbus-shop /backup/kingbus
              sudo -u kingbus kingbus-ctl backup --decrypt /var/lib/kingbus-shop /tmp/plain
            """
    )

    @OptionGroup var connection: ConnectionOptions

    @Flag(help: "Write a plain copy of an encrypted log, which mysqlbinlog can read. The arguments may also be one file and its copy.")
    var decrypt = false

    @OptionGroup var secret: SecretOption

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
        try secret.load()
        if decrypt, SecretLocation.isFile(directory) { return try decryptFile() }
        if !decrypt { try refuseInterimSecret() }
        // This waits until the node has marked its last commits. Otherwise the tools would leave them out of the copy. If the directory cannot
        // be read, the next step reports that.
        _ = try? LogBounds.read(directory)
        let result: LogBackup.Result
        do throws(LogError) {
            let meter = connection.meter("copying", of: InputKind.byteCount(of: [directory], [:]))
            defer { meter?.end() }
            result = try LogBackup(of: directory, in: target, decrypts: decrypt).update { meter?.add($0) }
        } catch { throw ToolError(dataDirectory: error) }
        let secretFile = try separateSecret()
        let gtids = result.recovered.state.map { "\($0.executed)" } ?? ""
        switch connection.output {
        case .json:
            let object = JSONResult(copiedBytes: result.copiedBytes, lastIndex: result.recovered.lastIndex, gtidSet: gtids)
            StandardStreams.write(try JSON.encode(object) + [UInt8(ascii: "\n")])
        case .table:
            var table = Table(["copied", ByteAmount.text(result.copiedBytes)])
            table.add(["last entry", "\(result.recovered.lastIndex)"])
            table.add(["transactions", Wording.set(gtids)])
            if let secretFile { table.add(["secret", "\(secretFile) is not copied; keep a copy of it in another place"]) }
            if let url = result.recovered.state?.settings.archive?.url {
                table.add(["archive", "\(url) is not copied; a cluster started from this backup begins with archiving paused"])
            }
            StandardStreams.write(Array(table.text.utf8))
        }
    }

    /// A restored node deletes its interim secret once it has rewritten its files. A copy of them could never be read after that.
    private func refuseInterimSecret() throws(ToolError) {
        let text = try? ShortFile.readText(SecretLocation.interim(in: directory), maxBytes: LogSecret.maxFileBytes)
        guard let interim = text.flatMap(LogSecret.secrets(in:))?.first, let log = try? StoredLog(directory: directory),
            log.segments.contains(where: { (try? RealFileSystem().openDecrypting($0.path))?.secretFingerprint == interim.fingerprint })
        else { return }
        throw ToolError(
            .failure, file: directory, "the restored log is still encrypted with a secret that the node will delete",
            hint: "start the node, and wait until the alert secret_change has ended")
    }

    /// Lets the tools on this host find the secret of the backup, and removes the secret that a backup by an older release contains.
    ///
    /// - Returns: the node's secret file; nil if it is not known.
    private func separateSecret() throws(ToolError) -> String? {
        let places = [SecretLocation.recorded(in: directory), SecretLocation.standard(in: directory)]
        guard let secretFile = places.compactMap(\.self).first(where: SecretLocation.isFile) else { return nil }
        let copy = SecretLocation.standard(in: target)
        do throws(LogError) {
            try SecretLocation.record(secretFile, in: target)
            guard SecretLocation.isFile(copy), SecretLocation.exposed(secretFile, in: target) != SecretLocation.resolved(secretFile) else {
                return secretFile
            }
            try RealFileSystem().unlink(copy)
        } catch { throw ToolError(dataDirectory: error) }
        LogLevel.warning.logLine(
            "removed \(copy), because a backup must not contain its key; keep a copy of \(secretFile) in another place",
            tool: "kingbus-ctl", threshold: connection.logLevel)
        return secretFile
    }

    /// Writes the plain bytes of one file, such as the saved transactions of a former primary.
    private func decryptFile() throws(ToolError) {
        guard FileState(target) == nil else { throw ToolError(.failure, file: target, "it exists", hint: "specify a new file") }
        var input = try ByteInput(path: directory)
        var output = try OutputFile(path: target, mode: 0o600)
        while case let count = try input.fill(atLeast: 1), count > 0 {
            try output.write(input.bytes(count))
            _ = try input.skip(UInt64(count))
        }
        try output.finish()
    }
}
